"""From the replies and the look-up's proposals for one question to its answer: executes, repairs and chooses."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace

from conf.schema.reward import BudgetConfig
from conf.terminal import visible
from rewards.acts import act_of
from rewards.carriers import SqlTask
from rewards.components.format import extract
from rewards.prose import find_query
from rewards.sql.completion import extract_sql
from rewards.sql.executor import ExecutorPool
from rollout.semantic.language import compile_completion, explain_failure
from rollout.short.learned import seen_joins
from selection.answer import AMENDED, FROM_LOOKUP, NoAnswer, ReplyWithoutQuery, VotedAnswer
from selection.ballots import Ballot, Entry, cast_ballots
from selection.candidate import Context
from selection.carried import Carried
from selection.confidence.chance import Signs, list_signs
from selection.confidence.trust import Trust
from selection.inquiry import Inquiry
from selection.lookup import Proposal
from selection.meaning.review import Review
from selection.replies import Sampled
from selection.token_limit import is_cut_off
from selection.untrained import rank_options
from selection.voters import VOTERS, weigh_results
from selection.weighing import GUESS_MARGIN, SIGNALS, Option, best_place, list_options

_REFUSED = "the question cannot be put to the model"


@dataclass(frozen=True, kw_only=True, slots=True)
class Choice:
    """An answer that is not rated yet, and what it was chosen from."""

    answer: VotedAnswer | NoAnswer
    ballots: Sequence[Ballot] = ()
    options: Sequence[Option] = ()
    """The different results that were weighed; none after a vote."""
    replies: Sequence[Sampled] = ()
    """What each model that was asked has written."""


def choose(
    task: SqlTask,
    sampled: Sampled,
    proposals: Sequence[Proposal],
    *,
    carried: Carried,
    executors: ExecutorPool,
    budget: BudgetConfig,
    review: Review | None = None,
) -> Choice:
    """The model's voter chooses, or its coefficients if it carries some. Only then do the `proposals` compete, and
    the amendments of `review`. The task's gold queries are not read.

    Raises DatabaseUnreadable if the database or an executor is lost.
    """
    if sampled.refusal:
        return Choice(answer=NoAnswer(f"{_REFUSED}: {sampled.refusal}"))
    written = _read_replies(task, sampled, carried)
    if declined := _find_act(written):
        return Choice(answer=declined)

    entries = written + [_enter_proposal(proposal) for proposal in proposals]
    if review and carried.weights is not None:
        entries += _amend_entries(entries, review)
    joins = seen_joins(carried.prompt.database)
    ballots = cast_ballots(entries, task=task, budget=budget, executors=executors, repair=carried.repair, seen=joins)

    winner: Ballot | None = None
    signs: Signs = {}
    options: list[Option] = []
    if carried.weights is None:
        winner = _vote(list_model_ballots(ballots), task, carried.voter)
    elif options := _list_reviewed(ballots, task, review, lookup_leads=carried.lookup_leads):
        best = options[best_place([option.signals for option in options], carried.weights)]
        winner = best.ballot
        signs = list_signs(best, options, carried.confidence.signals if carried.confidence else SIGNALS)

    if winner is None:
        return Choice(answer=_explain_no_answer(task, sampled, ballots, carried), ballots=ballots)
    answer = _build_answer(task, winner, ballots, signs, candidates=len(written))
    if review:
        answer = _note_amendment(answer, winner, entries, review)
    return Choice(answer=answer, ballots=ballots, options=options)


def choose_untrained(inquiry: Inquiry, replies: Sequence[Sampled], carried: Carried, *, amend: bool) -> Choice:
    """Chooses among the replies of one model or two, and prefers a query that passes the checks. With `amend`, a query
    with a conflict gets a twin without it. The best option comes first. Raises DatabaseUnreadable.
    """
    task, review, probe = inquiry.task, inquiry.review, inquiry.probe
    assert review is not None
    prompted = [sampled for sampled in replies if not sampled.refusal]
    if not prompted:
        return Choice(answer=NoAnswer(f"{_REFUSED}: {replies[0].refusal}"))
    written = [entry for sampled in prompted for entry in _read_replies(task, sampled, carried)]
    if declined := _find_act(written):
        return Choice(answer=declined)

    entries = written + _amend_entries(written, review) if amend else list(written)
    if amend and carried.prompt.language == "short":
        entries += _relist_entries(written, prompted, task, review)
    ballots = cast_ballots(
        entries,
        task=task,
        budget=probe.query.budget,
        executors=probe.executors,
        repair=carried.repair,
        repaired=inquiry.repaired,
    )
    options = rank_options(_list_reviewed(ballots, task, review, lookup_leads=False), inquiry, prompted[0].model)
    if not options:
        completions = tuple(completion for sampled in prompted for completion in sampled.completions)
        failure = _explain_no_answer(task, Sampled(completions=completions), ballots, carried)
        return Choice(answer=failure, ballots=ballots)
    winner = options[0].ballot
    answer = _build_answer(task, winner, ballots, {}, candidates=len(written))
    return Choice(answer=_note_amendment(answer, winner, entries, review), ballots=ballots, options=options)


def _relist_entries(written: Sequence[Entry], replies: Sequence[Sampled], task: SqlTask, review: Review) -> list[Entry]:
    from selection.table_lists import relist_tables  # only the short form needs its imports

    texts = [sampled.opened + completion.text for sampled in replies for completion in sampled.completions]
    twins = []
    for place, (entry, text) in enumerate(zip(written, texts, strict=True)):
        for relisted in relist_tables(extract_sql(text, thinking=True).sql or "", task, review.names):
            twins.append(replace(entry, sql=relisted.sql, amends=place, fault=relisted.fault))
    return twins


def _note_amendment(answer: VotedAnswer, winner: Ballot, entries: Sequence[Entry], review: Review) -> VotedAnswer:
    if winner.entry.amends is None:
        return answer
    ended = "; ".join(conflict.sentence for conflict in review.find_conflicts(entries[winner.entry.amends].sql))
    return replace(answer, notes=(*answer.notes, visible(f"{AMENDED}: {winner.entry.fault or ended}")))


def list_model_ballots(ballots: Sequence[Ballot]) -> list[Ballot]:
    """Those that the model has written, and not the look-up or the review."""
    return [ballot for ballot in ballots if ballot.entry.known is None and ballot.entry.amends is None]


def _amend_entries(entries: Sequence[Entry], review: Review) -> list[Entry]:
    amendments = {sql: review.amend(sql) for sql in {entry.sql for entry in entries}}
    return [
        replace(entry, sql=sql, amends=place) for place, entry in enumerate(entries) if (sql := amendments[entry.sql])
    ]


def _list_reviewed(
    ballots: Sequence[Ballot], task: SqlTask, review: Review | None, *, lookup_leads: bool
) -> list[Option]:
    if review is None:
        return list_options(ballots, task, lookup_leads=lookup_leads)
    return list_options(
        ballots,
        review.plain_task,
        lookup_leads=lookup_leads,
        count_conflicts=lambda sql: len(review.find_conflicts(sql)),
    )


def _read_replies(task: SqlTask, sampled: Sampled, carried: Carried) -> list[Entry]:
    """The SQL of each completion. A reply in the short form or the metric language is compiled."""
    entries = []
    for completion in sampled.completions:
        text = sampled.opened + completion.text
        sql = compile_completion(text, task, carried.prompt.language, carried.prompt.database)
        if not sql:
            sql = find_query(extract(text, carried.format).sql or "")
        entry = Entry(
            sql=sql,
            logprob=completion.logprob,
            distinct=sampled.distinct,
            model=sampled.model,
            is_cut_off=completion.finish_reason == "length",
        )
        entries.append(entry)
    return entries


def _enter_proposal(proposal: Proposal) -> Entry:
    return Entry(
        sql=proposal.sql,
        known=proposal.known.question,
        known_sql=proposal.known.sql,
        probability=proposal.probability,
        likeness=proposal.likeness,
    )


def _find_act(written: Sequence[Entry]) -> ReplyWithoutQuery | None:
    """The model's likeliest act, if it more likely asks back or declines than it writes a query."""
    acts = [entry for entry in written if act_of(entry.sql) != "sql"]
    if 2 * count_votes(acts) <= count_votes(written):
        return None
    by_text: dict[str, list[Entry]] = {}
    for entry in acts:
        by_text.setdefault(entry.sql, []).append(entry)
    act = max(by_text, key=lambda text: count_votes(by_text[text]))
    return ReplyWithoutQuery(f"{len(acts)} of {len(written)} candidates ask back or decline: {act[:200]!r}", act)


def count_votes(entries: Sequence[Entry]) -> float:
    """A sample counts once, and one of the likeliest replies by its probability."""
    return math.fsum(math.exp(entry.logprob or 0.0) if entry.distinct else 1.0 for entry in entries)


def _vote(ballots: Sequence[Ballot], task: SqlTask, voter: str) -> Ballot | None:
    rows = {ballot.candidate.index: ballot.execution.rows for ballot in ballots if not ballot.candidate.failed}
    if not rows:
        return None
    counts_votes = voter in ("value_aware", "majority")
    skip_trivial = voter == "value_aware"
    competing = _drop_weak_guesses(ballots, skip_trivial=skip_trivial) if counts_votes else ballots
    candidates = [ballot.candidate for ballot in competing]
    if ballots[0].entry.distinct and counts_votes:
        return ballots[weigh_results(candidates, skip_trivial=skip_trivial)]
    return ballots[VOTERS[voter](candidates, Context(question=task.question, rows=rows))]


def _drop_weak_guesses(ballots: Sequence[Ballot], *, skip_trivial: bool) -> list[Ballot]:
    """Those that ran, without the results that only guessing repairs give and that do not clearly lead the others.
    With `skip_trivial`, a guess needs no margin over an empty result, which is seldom right, but must be as likely.
    """
    groups: dict[str | None, list[Ballot]] = {}
    for ballot in ballots:
        if not ballot.candidate.failed:
            groups.setdefault(ballot.candidate.digest, []).append(ballot)
    votes = {digest: count_votes([ballot.entry for ballot in group]) for digest, group in groups.items()}
    guessed = {digest for digest, group in groups.items() if all(ballot.is_guess for ballot in group)}

    needed = 0.0
    for digest in groups.keys() - guessed:
        is_skipped = skip_trivial and groups[digest][0].candidate.trivial
        needed = max(needed, votes[digest] * (1.0 if is_skipped else GUESS_MARGIN))
    weak = {digest for digest in guessed if votes[digest] < needed}
    return [ballot for digest, group in groups.items() if digest not in weak for ballot in group]


def _explain_no_answer(task: SqlTask, sampled: Sampled, ballots: Sequence[Ballot], carried: Carried) -> NoAnswer:
    count = len(sampled.completions)
    if not count:
        return NoAnswer(f"no query from retrieval runs ({ballots[0].execution.error}); --n 1 asks the model")
    written = list_model_ballots(ballots)
    if not written:
        said = sampled.completions[0].text[:200]
        message = f"none of {count} candidates holds a query; the first said: {said!r}"
        return NoAnswer(message, "the model wrote no query")
    sql = written[0].entry.sql
    reason = explain_failure(sql, task, carried.prompt.language, carried.prompt.database) or written[0].execution.error
    first_line = (reason or "").partition("\n")[0][:200]
    message = f"none of {count} candidates ran; {sql!r} failed: {reason}"
    return NoAnswer(message, f"the model wrote no query that runs ({first_line})")


def _build_answer(
    task: SqlTask, winner: Ballot, ballots: Sequence[Ballot], signs: Signs, *, candidates: int
) -> VotedAnswer:
    written = list_model_ballots(ballots)
    ran = [ballot for ballot in written if not ballot.candidate.failed]
    agreeing = [ballot for ballot in ran if ballot.candidate.digest == winner.candidate.digest]

    notes = []
    # A slow query may be the right one, so an answer says that it was chosen without it.
    if timeouts := [ballot.execution.error for ballot in written if ballot.execution.error_kind == "timeout"]:
        notes.append(f"not every candidate could vote: {len(timeouts)} {timeouts[0]}")
    if oversized := sum(ballot.execution.error_kind == "too_large" for ballot in written):
        notes.append(f"not every candidate could vote: {oversized} had too large a result")
    known = winner.entry.known
    if known is not None:
        notes.append(visible(f"{FROM_LOOKUP} {known!r}"))

    return VotedAnswer(
        sql=winner.candidate.sql,
        execution=winner.execution,
        agreeing=len(agreeing),
        ran=len(ran),
        candidates=candidates,
        changes=winner.changes,
        written_sql=winner.entry.sql if winner.changes else None,
        is_guess=winner.is_guess,
        is_cut_off=is_cut_off(winner, ballots),
        untranslated=winner.untranslated,
        notes=tuple(notes),
        dialect=task.dialect,
        trust=Trust(author="model" if known is None else "lookup", model=winner.entry.model or None),
        signs=signs,
    )
