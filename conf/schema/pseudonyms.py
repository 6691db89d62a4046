"""Settings of `quorum data pseudonymise`."""

from conf.schema.base import PathText, Section, Word


class PseudonymColumns(Section):
    """Columns, or keys of JSON objects, whose names do not say what they hold. Write each as COLUMN or TABLE.COLUMN."""

    cpf: tuple[Word, ...] = ()
    """Columns of CPF, which may have lost their leading zeros."""
    cnpj: tuple[Word, ...] = ()
    """Columns of CNPJ, which may have lost their leading zeros."""
    phone: tuple[Word, ...] = ()
    """Columns of phone numbers, which may lack punctuation."""
    cep: tuple[Word, ...] = ()
    """Columns of CEP, which may lack the hyphen and the leading zero."""
    plate: tuple[Word, ...] = ()
    """Columns of number plates."""
    name: tuple[Word, ...] = ()
    """Columns of people's names. Each whole name is replaced wherever it stands."""
    keep: tuple[Word, ...] = ()
    """Columns that are copied as they are, such as order numbers of which some pass for a CPF."""
    blank: tuple[Word, ...] = ()
    """Columns whose values all become NULL, such as street addresses and photos."""


class PseudonymsConfig(Section):
    """Settings of `quorum data pseudonymise`."""

    input: PathText
    """A file or folder of questions, conversations and databases. It is not changed."""
    output: PathText
    """New folder for the copies."""
    key: PathText
    """File with a secret of at least 32 bytes. The same key gives the same pseudonyms, and can undo them."""
    columns: PseudonymColumns = PseudonymColumns()
