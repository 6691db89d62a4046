"""Personal data is found in questions, queries and rows; other numbers and ordinary SQL are left alone."""

import json
from itertools import product
from pathlib import Path
from random import Random
from string import ascii_letters, ascii_uppercase, digits

import pytest

from curation.personal_data import Kind, check_digits, personal_data
from curation.single_table.build import build
from tests.support.commands.single_table import TABLES, config, write
from tests.support.paths import ROOT

SPIDER = ROOT.parent / "shared/data/spider_full"
TEXTS = (
    "Qual pedido é de {}?",
    "SELECT nome FROM df WHERE documento = '{}' AND valor > 10",
    '[{{"id": 7, "documento": "{}", "valor": 12345678}}]',
)
FORMS = {"CPF": "{}{}{}.{}{}{}.{}{}{}-{}{}", "CNPJ": "{}{}.{}{}{}.{}{}{}/{}{}{}{}-{}{}"}
FIRST = {"CPF": (10, 9, 8, 7, 6, 5, 4, 3, 2), "CNPJ": (5, 4, 3, 2, 9, 8, 7, 6, 5, 4, 3, 2)}
"""The published weights of the first check digit. The second one's have one more number in front."""


def with_check_digits(number: str, kind: str) -> str:
    """Written from the published steps: a remainder below 2 gives 0, any other one is taken from 11."""
    for weights in (FIRST[kind], (FIRST[kind][0] + 1, *FIRST[kind])):
        rest = sum((ord(one) - 48) * weight for one, weight in zip(number, weights, strict=True)) % 11
        number += str(0 if rest < 2 else 11 - rest)
    return number


def numbers(count: int) -> list[tuple[Kind, str]]:
    """A CPF, a CNPJ of digits and one with letters, in turn."""
    draw = Random(0)
    kinds: tuple[tuple[Kind, int, str], ...] = (
        ("CPF", 9, digits),
        ("CNPJ", 12, digits),
        ("CNPJ", 12, digits + ascii_uppercase),
    )
    made = []
    for place in range(count):
        kind, length, letters = kinds[place % 3]
        made.append((kind, with_check_digits("".join(draw.choices(letters, k=length)), kind)))
    return made


def found(text: str) -> list[tuple[str, str]]:
    return [(one.kind, text[one.start : one.end]) for one in personal_data(text)]


def test_published_examples_have_their_check_digits() -> None:
    assert check_digits("12ABC34501DE", 9) == "35"
    assert check_digits("112223330001", 9) == "81"
    assert check_digits("529982247", 11) == "25"


def test_ten_thousand_numbers_are_found_with_their_place_and_those_with_a_wrong_digit_are_not() -> None:
    draw = Random(1)
    for place, (kind, number) in enumerate(numbers(10_000)):
        text = TEXTS[place % 3]
        shown = FORMS[kind].format(*number) if place % 2 else number
        assert found(text.format(shown)) == [(kind, shown)], number
        wrong = len(shown) - draw.choice((1, 2))
        other = str((int(shown[wrong]) + draw.randint(1, 9)) % 10)
        assert found(text.format(shown[:wrong] + other + shown[wrong + 1 :])) == [], number


def test_addresses_phones_and_postcodes_are_found() -> None:
    draw = Random(2)

    def some(letters: str, length: int) -> str:
        return "".join(draw.choices(letters, k=length))

    for text in TEXTS * 300:
        address = f"{some(ascii_letters + digits, 5)}.{some(digits, 2)}@{some(ascii_letters, 6)}.com.br"
        area, mobile, end = draw.randint(1, 9) * 10 + draw.randint(1, 9), f"9{some(digits, 4)}", some(digits, 4)
        phones = [f"({area}) {mobile}-{end}", f"+55 {area} {mobile}-{end}", f"+55{area}{mobile}{end}"]
        phones += [f"({area}) 3{some(digits, 3)}-{end}", f"{area} {mobile}-{end}"]
        codes = [f"{some(digits, 5)}-{some(digits, 3)}"]
        for kind, shown in (("e-mail", address), *product(["phone"], phones), *product(["CEP"], codes)):
            assert found(text.format(shown)) == [(kind, shown)]


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("cep = '01310100'", [("CEP", "01310100")]),
        ("cep_cliente IN ('01310100', '20040002')", [("CEP", "01310100"), ("CEP", "20040002")]),
        ('{"cep": "01310100", "id": 12345678}', [("CEP", "01310100")]),
        ("Quem tem o telefone 11987654321?", [("phone", "11987654321")]),
        ("phone_number = 1132345678", [("phone", "1132345678")]),
        ("valor > 12345678 AND codigo = 11987654321", []),
        ("the 15 2010-2015 films, from 2019-10-20 on", []),
        ("receptor 12345678, total 0.52998224725", []),
        ("CPF 111.111.111-11, CNPJ 00000000000000", []),
        ("email LIKE '%@example.com'", []),
    ],
)
def test_a_bare_phone_or_postcode_needs_a_word_that_explains_it(text: str, meant: list[tuple[str, str]]) -> None:
    assert found(text) == meant


@pytest.mark.skipif(not SPIDER.is_dir(), reason=f"needs {SPIDER}")
def test_spiders_questions_and_queries_hold_nothing_but_a_few_addresses() -> None:
    rows = [row for name in ("train_spider", "dev") for row in json.loads((SPIDER / f"{name}.json").read_text())]
    hits = [hit for row in rows for text in (row["question"], row["query"]) for hit in found(text)]
    assert len(rows) == 8034
    assert {kind for kind, _ in hits} == {"e-mail"}
    assert len(hits) == 16


def test_a_build_lists_questions_with_personal_data_or_leaves_them_out(tmp_path: Path) -> None:
    row = {"schema": TABLES["df"], "sql": "SELECT price FROM df WHERE city = 'Lima'"}
    inline = [{"city": "Lima", "price": 3}, {"city": "ana@example.com", "price": 4}]
    rows = [
        row | {"question": "What does 529.982.247-25 pay?"},
        row | {"question": "What is paid in Lima?"},
        row | {"question": "And there?", "table": inline},
    ]
    source = write(tmp_path / "own.jsonl", rows)
    settings = (f"input={source}", "valid=0", "test=0")
    kept = build(config(tmp_path, *settings))
    assert (kept.personal, kept.splits["train"][0]) == (2, 3)
    assert "2 questions hold personal data" in "\n".join(kept.lines())
    listed = (tmp_path / "out" / "personal_data.jsonl").read_text()
    assert [json.loads(line)["detail"] for line in listed.splitlines()] == ["CPF in question", "e-mail in table"]
    assert "529" not in listed
    other = config(tmp_path, *settings, "personal_data=drop").model_copy(update={"output": str(tmp_path / "dropped")})
    dropped = build(other)
    assert (dropped.personal, dropped.splits["train"][0], dict(dropped.dropped)) == (0, 1, {"personal data": 2})
    assert len(list((tmp_path / "dropped" / "databases").iterdir())) == 1
