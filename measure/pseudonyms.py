"""Measures how many rows a minute `quorum data pseudonymise` copies: python -m measure.pseudonyms [--rows N]

Each row of the made SQLite table has a CPF as an integer, a CNPJ, an e-mail address, a phone number and a CEP, all
drawn anew, and a sentence that repeats the CPF. The time includes both readings and the writing.
"""

import random
import sqlite3
import sys
import tempfile
import time
from argparse import ArgumentParser
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

from conf.schema.pseudonyms import PseudonymColumns
from curation.personal_data import check_digits
from curation.pseudonyms.files import Copier
from curation.pseudonyms.replacer import Replacer


def made_rows(count: int) -> Iterator[tuple[int, str, str, str, str, str]]:
    rng = random.Random(0)
    for place in range(count):
        cpf, cnpj = f"{rng.randrange(10**6, 10**9):09}", f"{rng.randrange(10**8):08}0001"
        cpf, cnpj = cpf + check_digits(cpf, 11), cnpj + check_digits(cnpj, 9)
        phone = f"(11) 9{rng.randrange(10**4):04}-{rng.randrange(10**4):04}"
        cep = f"{rng.randrange(1000, 10**5):05}-{rng.randrange(1000):03}"
        note = f"Cadastro do CPF {cpf[:3]}.{cpf[3:6]}.{cpf[6:9]}-{cpf[9:]} conferido na loja."
        yield int(cpf), cnpj, f"cliente{place}@example.com", phone, cep, note


def measure(rows: int) -> str:
    with tempfile.TemporaryDirectory() as scratch:
        source = Path(scratch, "customers.sqlite")
        with closing(sqlite3.connect(source)) as connection, connection:
            connection.execute("CREATE TABLE cliente (cpf INT, cnpj TEXT, email TEXT, fone TEXT, cep TEXT, nota TEXT)")
            connection.executemany("INSERT INTO cliente VALUES (?, ?, ?, ?, ?, ?)", made_rows(rows))
        replacer, began = Replacer(bytes(32), PseudonymColumns()), time.perf_counter()
        Copier(source, replacer).copy(Path(scratch, "copy"))
        seconds = time.perf_counter() - began
    return (
        f"{rows:,} rows in {seconds:.1f} s: {60 * rows / seconds:,.0f} rows a minute; {replacer.replaced.total():,} of "
        f"{6 * rows:,} values replaced, {replacer.collisions()} collisions\n"
    )


if __name__ == "__main__":
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=100_000, help="rows of the table (default: %(default)s)")
    sys.stdout.write(measure(parser.parse_args().rows))
