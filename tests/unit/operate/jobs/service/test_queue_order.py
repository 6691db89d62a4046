"""The order of starts, with drivers that the tests play, and a clock that they set."""

import pytest

from operate.jobs.service.dispatcher import PARK_S, PREPARE_S
from operate.jobs.service.messages import Order
from operate.jobs.service.order import ASIDE_DRIVERS, FRONT_DRIVERS
from tests.support.commands.job_service import Stepped


@pytest.fixture
def service(tmp_path):
    return Stepped(tmp_path)


def may(service, job):
    reply = service.ray.reply(job)
    return reply.may_reserve, reply.may_keep


def test_a_small_job_waits_behind_a_large_one_that_does_not_fit_yet(service):
    service.submit("running", "large", "small")
    service.tell(running="holding", large="asking", small="asking")
    assert (may(service, "large"), may(service, "small")) == ((True, True), (False, False))
    assert service.ray.reply("small").behind == "large"
    assert service.read("place") == {"running": None, "large": 1, "small": 2}
    service.tell(large="holding")
    assert may(service, "small") == (True, True)
    assert service.read("place")["small"] == 1


def test_a_driver_that_is_slower_to_ask_keeps_its_turn_for_a_bounded_time(service):
    service.submit("slow", "quick")
    service.tell(quick="asking")
    assert may(service, "quick") == (False, False)
    assert service.read("state") == {"slow": "starting", "quick": "waiting"}
    service.step(PREPARE_S)
    assert may(service, "quick") == (True, True)
    service.tell(slow="asking")
    assert may(service, "quick") == (False, False)


def test_a_job_that_needs_no_resources_holds_nobody_back(service):
    service.submit("scoring", reserves=False)
    service.submit("training")
    service.tell(training="asking")
    assert may(service, "training") == (True, True)
    assert service.read("state")["scoring"] == "running"


@pytest.mark.parametrize("phase", ["machines", "stage"])
def test_a_job_that_steps_aside_blocks_nobody_and_keeps_its_place(service, phase):
    service.submit("aside", "later")
    service.ray.tell("aside", phase, shape="8 GPUs")
    service.tell(later="asking")
    assert may(service, "later") == (True, True)
    service.tell(aside="asking")
    assert may(service, "later") == (False, False)


@pytest.mark.parametrize(("phase", "shape"), [("machines", "1 GPU"), ("growing", "2 GPUs")])
def test_machines_start_for_a_later_job_too_but_the_earlier_one_gets_the_first(service, phase, shape):
    service.submit("earlier", "later")
    service.ray.tell("earlier", phase, shape=shape)
    service.ray.tell("later", "asking", shape="1 GPU")
    service.step()
    assert may(service, "later") == (True, False)


def test_a_job_that_queues_again_is_before_those_that_came_later(service):
    service.submit("first", "second")
    service.tell(first="holding", second="asking")
    service.tell(first="asking")
    assert (may(service, "first"), may(service, "second")) == ((True, True), (False, False))


def test_only_the_front_of_a_long_queue_has_drivers(service):
    jobs = [f"job{number}" for number in range(30)]
    service.submit(*jobs)
    assert service.ray.list_drivers() == jobs[:FRONT_DRIVERS]
    service.tell(job0="holding")
    assert service.ray.list_drivers() == jobs[: FRONT_DRIVERS + 1]
    assert list(service.read("place").values()) == [None, *range(1, 30)]


def wait_for_one_stage(service, sweep):
    """Lets every driver of the sweep but the first wait for its SFT stage. Returns the most drivers at a time."""
    service.tell(**{sweep[0]: "holding"})
    most = 0
    for _ in range(3 * len(sweep)):
        drivers = service.ray.list_drivers()
        most = max(most, len(drivers))
        service.tell(**{job: "stage" for job in drivers if job in sweep[1:]})
    return most


def test_a_sweep_that_waits_for_one_stage_lets_another_job_pass_and_then_goes_on_in_order(service):
    sweep = [f"sweep{number}" for number in range(20)]
    service.submit(*sweep, "other")
    assert wait_for_one_stage(service, sweep) <= 1 + ASIDE_DRIVERS + 2 * FRONT_DRIVERS
    assert service.ray.list_drivers() == [*sweep[: 1 + ASIDE_DRIVERS], "other"]
    service.tell(other="asking")
    assert may(service, "other") == (True, True)
    assert set(service.read("interruptions").values()) == {0}
    assert service.read("state")["sweep19"] == "waiting"

    service.tell(**dict.fromkeys(sweep[1 : 1 + ASIDE_DRIVERS], "holding"))
    assert may(service, "other") == (False, False)
    assert service.ray.list_drivers()[-FRONT_DRIVERS:] == sweep[1 + ASIDE_DRIVERS :][:FRONT_DRIVERS]
    assert service.ray.attempt(sweep[1 + ASIDE_DRIVERS]).entrypoint.endswith(" resume=auto")


def test_a_parked_job_is_tried_again_although_no_other_wait_ends(service):
    sweep = [f"sweep{number}" for number in range(2 + ASIDE_DRIVERS)]
    service.submit(*sweep)
    wait_for_one_stage(service, sweep)
    assert sweep[-1] not in service.ray.list_drivers()
    service.step(PARK_S)
    assert sweep[-1] in service.ray.list_drivers()


def test_a_benchmark_of_an_unfinished_run_begins_after_it_and_blocks_nobody(service):
    service.submit("training")
    service.submit("benchmark", after=("training",))
    service.submit("other")
    service.tell(training="holding", other="asking")
    assert service.read("waiting")["benchmark"] == "waiting for the end of the run training"
    assert (service.ray.list_drivers(), may(service, "other")) == (["training", "other"], (True, True))
    service.ray.exit("training", 0)
    service.step()
    assert "benchmark" in service.ray.list_drivers()


def test_a_resumed_job_goes_to_the_end_of_the_queue(service):
    service.submit("first", "second")
    service.queue.stop("first", Order(by="first"))
    service.step()
    service.queue.resume("first", Order(by="first"))
    service.step()
    assert service.read("place") == {"first": 2, "second": 1}
