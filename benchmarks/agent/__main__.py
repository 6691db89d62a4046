"""quorum bench agent: measures an agent that reads schemas, runs queries, asks back and declines.

  data.questions=FILE  questions with `expected` responses, such as those of `quorum data twins` (docs/agents.md)
  model.path=RUN       the policy; an agent plays with the prompt, environment and token budget of its training,
                       unless you write others
  model.api=URL        or a hosted model that speaks the OpenAI protocol; model.name=NAME
  language=pt-BR       system text, tools and observations in Portuguese; tools=FILE has a model's own names of tools
  output=DIR           receives scores.json, verdicts.jsonl, report.html with all episodes, and generations.jsonl

The accuracies are those of greedy episodes. `sampling.n` further episodes of each question show how reliable the agent
is. The same command continues an interrupted run.

Examples:
  quorum bench agent data.questions=FILE model.path=RUN output=DIR
"""

import json
import sys
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from benchmarks.agent.metrics import KINDS, NONE, Played, Question, Record, summary
from benchmarks.agent.page import page
from benchmarks.agent.plain_words import plain_response
from benchmarks.agent.play import play
from benchmarks.agent.verdicts import gather_totals, make_verdict
from benchmarks.answers import floor_figures
from benchmarks.carried import apply_carried, describe_carried
from benchmarks.carriers import BenchmarkError
from benchmarks.folder import SCORES, held, refuse_results, write_whole
from benchmarks.questions import load_jsonl
from benchmarks.unscored import too_many_unscored
from conf.cli import run_entrypoint
from conf.load import to_yaml
from conf.schema.agent import AgentBenchmark
from conf.schema.reward import AtomicReward, ExecutionReward, FormatReward, MemoryReward, RewardConfig
from conf.terminal import aligned, say, visible
from records.project_paths import make_yaml_relative
from records.report.page import interval, share
from records.statistics.floors import floors
from rewards.answers.floor import AnswerFloor
from rewards.carriers import Answer, RewardResult, ScoreRequest, SqlTask
from rewards.scorer import Scorer
from rewards.sql.executor import ExecutorPool
from rollout.environments.wording import Wording, read_wording


def measure(config: AgentBenchmark) -> int:
    """Raises BenchmarkError and DataError."""
    config, carried = apply_carried(config)
    _check_settings(config)
    refuse_results(config.output, generates=True)
    questions = load_jsonl(config.data, config.limit, agents=True, budget=config.execution.budget)
    if not config.environment.interactive and any(one.task.meant for one in questions.questions):
        raise BenchmarkError(
            "these questions need a user who answers: measure an agent with environment.interactive=true"
        )
    with held(config.output) as output:
        records, per_second = play(config, questions.questions, output)
        tasks = [question.task for question in questions.questions]
        scored = _scored(config, tasks, records)
        found = summary(scored, floors(tasks))
        found["episodes_per_s"] = per_second
        episodes = (one for record in records for one in (record["greedy"], *record["episodes"]) if one)
        found["cut"] = sum(one["ended"] == "length" for one in episodes)
        found["token_audit"] = _sum_audits(records)
        found |= floor_figures(questions)[0]
        about = {"benchmark": "agent", "data": questions.name, "source": config.model.source}
        found |= {"constrained": config.constrained, "carried": carried}
        title = f"{config.model.source} as an agent{', with constrained calls' if config.constrained else ''}"
        write_whole(output / "config.yaml", make_yaml_relative(to_yaml(config), output))
        write_whole(output / "report.html", page(found, scored, records, title=title))
        verdicts = map(make_verdict, scored, records)
        write_whole(output / "verdicts.jsonl", "".join(f"{json.dumps(one)}\n" for one in verdicts))
        write_whole(output / SCORES, json.dumps(about | found | gather_totals(found), indent=1) + "\n")
    _show(found, output)
    if reason := too_many_unscored(found["lost"], len(tasks)):
        say(reason)
    return 1 if reason else 0


def _sum_audits(records: Sequence[Record]) -> dict[str, int] | None:
    """None for a hosted model, whose tokens are unknown."""
    audits = [record["token_audit"] for record in records if "token_audit" in record]
    return {name: sum(audit[name] for audit in audits) for name in audits[0]} if audits else None


def _check_settings(config: AgentBenchmark) -> None:
    """Raises QuorumError, before any database is loaded."""
    if config.constrained and config.environment.parser:
        raise BenchmarkError(
            f"constrained=true allows calls in the JSON form, and environment.parser={config.environment.parser} reads "
            "another: leave constrained out"
        )
    if config.model.api is not None and (config.constrained or config.environment.parser):
        raise BenchmarkError("a hosted model's server writes its calls: leave constrained and environment.parser out")
    if config.tools is not None and config.environment.parser:
        raise BenchmarkError("environment.parser knows the tools by their usual names: leave it or tools out")
    read_wording(config.language, config.tools)


def _scored(config: AgentBenchmark, tasks: Sequence[SqlTask], records: Sequence[Record]) -> list[Question]:
    """Executes all answers, once by the questions' own rule and once by the relaxed one."""
    episodes = [[*([record["greedy"]] if record["greedy"] else []), *record["episodes"]] for record in records]
    answers = [[_answer(one["answer"]) for one in own] for own in episodes]
    budget = config.execution.budget
    reward = RewardConfig(
        format=FormatReward(enabled=False, thinking=config.prompt.thinking),
        execution=ExecutionReward(instances="all", constant_answer="wrong", budget=budget),
        atomic=AtomicReward(enabled=False),
        memory=MemoryReward(enabled=False),
    )
    with ExecutorPool(config.execution.executors or 2) as pool:
        scorer = Scorer(reward, pool)
        strict = scorer.score_batch([ScoreRequest(task=t, answers=a) for t, a in zip(tasks, answers, strict=True)])
        loose = [replace(task, denotation="relaxed") for task in tasks]
        relaxed = scorer.score_batch([ScoreRequest(task=t, answers=a) for t, a in zip(loose, answers, strict=True)])
    questions, error = [], Wording(language=config.language).error
    for task, own, right, also, record in zip(tasks, episodes, strict, relaxed, records, strict=True):
        played = [_played(*parts, error=error) for parts in zip(own, right, also, strict=True)]
        greedy = played.pop(0) if record["greedy"] else None
        questions.append(Question(task=task, episodes=tuple(played), greedy=greedy, seconds=record["seconds"]))
    return questions


def _answer(saved: Mapping[str, Any]) -> Answer:
    lists = {name: tuple(saved[name]) for name in ("options", "tables_read")}
    return Answer(**{**saved, **lists})


def _played(episode: Record, result: RewardResult, relaxed: RewardResult, *, error: str = "error: ") -> Played:
    """`error` begins the observation of a call that failed."""
    answer, turns = episode["answer"], episode["turns"]
    responded, plain = episode["ended"] == "answered", plain_response(episode)
    lost = episode["ended"] == "lost" or result.status == "unscorable"
    seen = [turn["seen"] for turn in turns if turn["seen"]]
    return Played(
        response=answer["outcome"] if responded else NONE,
        right=None if lost else responded and result.correct,
        relaxed=responded and (relaxed.correct or result.correct),
        turns=len(turns),
        calls=episode["calls"] - (responded and plain is not None),
        tokens=episode["tokens"],
        looked=any(not text.startswith(error) for text in seen),
        failed_before=any(text.startswith(error) for text in seen),
        vote=_vote(_answer(answer)) if responded else None,
        plain=plain,
    )


def _vote(answer: Answer) -> str:
    """Queries are compared by their text. Results are only known where a query is right, and would give that away."""
    return repr((answer.outcome, (answer.sql or "").split(), sorted(answer.options), answer.missing))


def _show(found: Mapping[str, Any], output: Path) -> None:
    rows = [["right response", "published rule", "", "checked", ""]]
    for name in ("all", *KINDS):
        if name in found["overall"]:
            loose, strict = found["overall"][name], found["right"].get(name)
            checked = (share(strict.mean), interval(strict.low, strict.high)) if strict else ("", "")
            rows.append([name, share(loose.mean), interval(loose.low, loose.high), *checked])
    sys.stdout.writelines(f"{line}\n" for line in aligned(rows, right=range(1, 5)))
    sys.stdout.write(f"both twins right: {share(found['twins'])}\n")
    policy, floor = max(found["floors"].items(), key=lambda one: one[1])
    sys.stdout.write(f"floor of the published rule, reached without looking: {share(floor)} ({policy})\n")
    if found["above_floor"] is False:
        sys.stdout.write("THIS AGENT IS NOT CERTAINLY ABOVE THE FLOOR\n")
    if "answers" in found:
        sys.stdout.write(f"of the questions, {visible(AnswerFloor(**found['answers']).sentence)}\n")
    if found.get("bare_labels"):
        sys.stdout.write(f"{found['bare_labels']} labels have no options or `missing`, so they cannot be checked\n")
    if found.get("plain_words"):
        sys.stdout.write(f"{found['plain_words']} responses were in plain words, which only the published rule reads\n")
    if found["without_twin"]:
        sys.stdout.write(f"{found['without_twin']} questions lack their twin, and do not count for both twins\n")
    if found.get("cut"):
        sys.stdout.write(f"{found['cut']} episodes were cut off by sampling.max_tokens or the model's context\n")
    if audit := found.get("token_audit"):
        sys.stdout.write(f"audit of tokens: {audit['mismatches']} mismatches in {audit['turns']} turns\n")
    if found["lost"]:
        sys.stdout.write(f"{found['lost']} questions were lost and are left out: generations.jsonl says why\n")
    if found.get("carried"):
        sys.stdout.write(f"{visible(describe_carried(found['carried']))}\n")
    sys.stdout.write(f"{visible(str(output / 'report.html'))}\n")


if __name__ == "__main__":
    sys.exit(run_entrypoint(AgentBenchmark, "benchmark_agent", measure, __doc__ or "", sys.argv[1:]))
