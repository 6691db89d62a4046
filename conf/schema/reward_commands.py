"""Settings of the commands that use rewards without a run: `quorum score`, `quorum reward-server`, `quorum data
instances`.
"""

from collections.abc import Iterator
from ipaddress import ip_address
from typing import Annotated, Self

from pydantic import AfterValidator, Field, NonNegativeInt, PositiveFloat, PositiveInt, field_validator

from conf.schema.base import PathText, Section, Word
from conf.schema.endpoint import SecretVariable
from conf.schema.reward import BudgetConfig, RewardConfig, idle_length_penalty, right_earns_most, wrong_earns_most
from conf.web.access import is_loopback


class ScoreConfig(Section):
    """Settings of `quorum score`."""

    input: PathText
    """JSON lines: {"id", "db_id", "gold_sqls": [..], "completion", "denotation"}, and "question" if you like. Add
    "thinking_opened": true if the prompt ended in an open <think>, and "thinking": false if it asks for no <think>.
    "answer", the expected result, may stand in place of "gold_sqls" and "denotation"."""
    databases: PathText
    """Folder with <db_id>/<db_id>.{sqlite,duckdb,pgsql,mysql}. Other such files in its folder are further instances."""
    output: PathText
    """JSON lines, one for each valid input line, in the same order."""
    batch_lines: PositiveInt = 64
    """Lines that are scored together."""
    reward: RewardConfig

    def doubts(self) -> Iterator[str]:
        return idle_length_penalty(self.reward)

    def usable(self) -> Self:
        """The cases may answer any prompt, so only a reward for the format demands that the query stands alone."""
        form = self.reward.format
        if form.enabled or form.strict is not None:
            return self
        reward = self.reward.model_copy(update={"format": form.model_copy(update={"strict": False})})
        return self.model_copy(update={"reward": reward})


class RewardHttpConfig(Section):
    """Settings of `quorum reward-server`."""

    databases: PathText
    """Folder with <db_id>/<db_id>.{sqlite,duckdb,pgsql,mysql}. Other such files in its folder are further instances."""
    host: Word = "127.0.0.1"
    """Address to listen on. Every address except loopback needs a bearer token."""
    port: int = Field(default=8400, ge=0, le=65535)
    """Port to listen on. With 0 the system chooses a free one, and the server prints it."""
    token_variable: SecretVariable = "QUORUM_REWARD_TOKEN"
    """Environment variable with the bearer token. If it is set, clients must send the token."""
    max_request_mib: PositiveInt = 64
    """Largest request body, MiB."""
    header_timeout_s: PositiveFloat = 20.0
    """Longest time for a client to send the headers of a request, seconds."""
    body_timeout_s: PositiveFloat = 60.0
    """Longest time for a client to send the body of a request, seconds."""
    max_concurrent_requests: PositiveInt = 64
    """Most requests that are handled at the same time."""
    reward: Annotated[RewardConfig, AfterValidator(right_earns_most)]

    def doubts(self) -> Iterator[str]:
        yield from idle_length_penalty(self.reward)
        yield from wrong_earns_most(self.reward)

    @field_validator("host")
    @classmethod
    def _is_address(cls, host: str) -> str:
        if host != "localhost":
            try:
                ip_address(host)
            except ValueError:
                raise ValueError(f"{host!r} is no IP address: write 127.0.0.1, ::1 or 0.0.0.0") from None
        return host

    @property
    def loopback(self) -> bool:
        return is_loopback(self.host)


class InstancesConfig(Section):
    """Settings of `quorum data instances`."""

    input: PathText
    """JSON lines with "db_id", "gold_sqls" and "denotation". The new instances should show the difference between these
    gold queries and queries that are almost right."""
    databases: PathText
    """Folder with <db_id>/<db_id>.{sqlite,duckdb,pgsql,mysql}, and with existing further instances if there are any."""
    output: PathText
    """Folder for <db_id>/<db_id>.*, the existing and the new instances, and instances.json."""
    candidates: PositiveInt = 12
    """Instances to make for each database. Only the useful ones are kept."""
    keep: PositiveInt = 4
    """Most new instances kept for each database."""
    mutants_per_gold: PositiveInt = 60
    """Wrong variants of each gold query that the instances are tested on."""
    max_ambiguous: float = Field(default=0.05, ge=0.0, le=1.0)
    """An instance is dropped if the results of more than this share of the database's gold queries may depend on the
    scan order. Equal values in a sorted column cause this."""
    rows: PositiveInt = 40
    """Most rows of a table that one kind of change touches."""
    seed: NonNegativeInt = 0
    """Seed of the changes."""
    executors: PositiveInt = 2
    """Processes that run SQL."""
    budget: BudgetConfig = BudgetConfig()
