"""The figures that the trial of a shared cluster takes from its record."""

from trials.shared_cluster.watch import measure_handovers, measure_stray_s


def row(time, running, waiting, stray_cpus=0):
    return {"time": time, "running": list(running), "waiting": list(waiting), "stray_cpus": stray_cpus}


def test_a_handover_counts_only_if_a_job_was_waiting():
    rows = [row(0, "ab", "c"), row(10, "b", "c"), row(11, "", "c"), row(22, "c", ""), row(30, "", ""), row(90, "d", "")]
    assert measure_handovers(rows) == [12]


def test_stray_cpus_count_across_other_changes():
    rows = [row(0, "", "a", 1), row(4, "", "ab", 1), row(9, "a", "b"), row(20, "", "b", 2), row(21, "b", "")]
    assert measure_stray_s(rows) == 9
