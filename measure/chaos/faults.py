"""The table of all faults."""

import psutil

from conf.schema.measure import FaultName
from measure.chaos.damage import half_applied, infinite_gradients
from measure.chaos.disk import full_disk
from measure.chaos.episodes import in_mid_episode, of_database_server, of_tools
from measure.chaos.hosts import ENGINE, LEARNER, REPLACED_S, long_partition, short_partition, vanishing
from measure.chaos.kills import (
    HANG_S,
    KILLED,
    LEFT,
    OUTAGE_S,
    beyond_its_restart,
    goes_back,
    missed_update,
    of_actor,
    of_executors,
    of_the_driver,
    outage,
    replaced,
    reported,
    within,
)
from measure.chaos.nodes import lost_node
from measure.chaos.scene import Opening
from measure.chaos.uploads import dying_upload

_KILL = psutil.Process.kill
_STOP = psutil.Process.suspend
_WORKER, _SCORER, _LEARNER = of_actor("RolloutWorker"), of_actor("RewardActor"), of_actor("LearnerActor")
_SOON = ("reward.server.timeout_s=5", "reward.execution.budget.wall_s=4")
"""Settings with which a reward actor and an executor count as hung after a short time."""
_RESUME_S, _LEAVE_S = 60.0, 30.0

FAULTS: dict[FaultName, Opening] = {
    "rollout_worker_dies": reported(_WORKER, _KILL, "rollout_worker_lost", allowed_s=beyond_its_restart(10.0)),
    "rollout_worker_hangs": reported(_WORKER, _STOP, "rollout_worker_lost", [f"rollout.group_timeout_s={HANG_S}"]),
    "rollout_node_lost": lost_node,
    "weight_update_lost": missed_update(),
    "weight_update_half_applied": half_applied,
    "reward_actor_dies": reported(_SCORER, _KILL, "reward_actor_lost"),
    "reward_actor_hangs": reported(_SCORER, _STOP, "reward_actor_lost", _SOON),
    "reward_server_gone": outage(OUTAGE_S),
    "executor_dies": replaced(of_executors, _KILL, allowed_s=within(2.0)),
    "executor_hangs": replaced(of_executors, _STOP, _SOON[1:]),
    "learner_dies": goes_back([_LEARNER], _KILL),
    "learner_and_worker_die": goes_back([_WORKER, _LEARNER], _KILL),
    "gradients_not_finite": infinite_gradients,
    "driver_dies": of_the_driver(_KILL, KILLED, within(_RESUME_S)),
    "sigterm": of_the_driver(psutil.Process.terminate, LEFT, within(_LEAVE_S + _RESUME_S)),
    "disk_full_stops": full_disk(stops=True),
    "disk_full_goes_on": full_disk(stops=False),
    "episode_executor_dies": in_mid_episode(of_tools),
    "episode_database_dies": in_mid_episode(of_database_server),
    "episode_worker_dies": in_mid_episode(_WORKER),
    "host_vanishes": vanishing(ENGINE, "rollout_worker_lost", allowed_s=REPLACED_S),
    "learner_host_vanishes": vanishing(LEARNER, "rolled_back", allowed_s=REPLACED_S),
    "short_partition": short_partition,
    "long_partition": long_partition,
    "upload_dies": dying_upload,
}

SOAK_FAULTS: dict[FaultName, Opening] = {
    name: FAULTS[name]
    for name in ("rollout_worker_dies", "reward_actor_dies", "executor_dies", "executor_hangs", "learner_dies")
}
"""Faults that may happen several times in one long run."""
