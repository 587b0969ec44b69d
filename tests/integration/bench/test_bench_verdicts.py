"""One real example of each verdict of `quorumlock bench`. bench_verdict_test.cpp has the rules.

A busy machine may add pauses and stalls to any run, so these tests look for a verdict among others.
"""

import json
import re
import signal
import subprocess
import time
import types

import pytest
from bench_faults import bench_during, distant
from project import COMMAND, output_of
from redis_servers import Servers

PATIENT = ["--node-timeout", "10s", "--connect-timeout", "20s"]


def verdicts(run):
    return {each["kind"]: each["text"] for each in run["verdicts"]}


def measured(nodes, options):
    return json.loads(output_of(COMMAND, "bench", "--nodes", nodes, "--json", *PATIENT, *options.split()))


def freeze(servers, seconds):
    for server in servers:
        server.freeze()
    time.sleep(seconds)
    for server in servers:
        server.resume()


@pytest.fixture
def three():
    with Servers(3) as servers:
        yield servers


def test_a_frozen_majority_is_an_outage(three):
    run = bench_during(three, ["--rate", "50"], lambda _: freeze(three[1:], 1.5))
    assert run["headline"].startswith("Locks were unavailable")
    assert run["unavailable_seconds"] > 1


@pytest.mark.parametrize("gap", [0.1, 1.2])
def test_an_outage_has_its_true_length_beside_a_distant_server(three: Servers, gap: float) -> None:
    """After the first freeze, the only worker waits 1.5 s for the distant server, and asks the second one nothing."""
    lengths = []

    def freeze_two(_: object) -> None:
        three[0].freeze()
        time.sleep(gap)
        three[1].freeze()
        began = time.monotonic()
        time.sleep(3)
        lengths.append(time.monotonic() - began)
        for server in three[:2]:
            server.resume()

    with distant(three[2], 1.5) as far:
        nodes = types.SimpleNamespace(nodes=f"{three[0].uri},{three[1].uri},{far}")
        run = bench_during(nodes, ["--pause", "3ms", "--restart-guard", "off"], freeze_two, watched=three[2])
    assert run["unavailable_seconds"] == pytest.approx(lengths[0], abs=0.4 + run["client_pauses"]["max_us"] / 1e6), run["outages"]


@pytest.mark.parametrize(("count", "frozen", "kind"), [(3, slice(2, 3), "server_stalled"), (1, slice(1), "all_stalled")])
def test_a_stall_is_named(count, frozen, kind, monkeypatch):
    monkeypatch.delenv("TEST_LATE_SERVER", raising=False)  # A late server gets the verdict server_slow.
    with Servers(count) as servers:
        run = bench_during(servers, ["--rate", "100", "--node-timeout", "10s"], lambda _: freeze(servers[frozen], 0.3))
    # A busy machine may prolong the stall until the server counts as unresponsive.
    assert kind in verdicts(run) or run["servers"][-1]["down_seconds"] >= 0.5


def test_a_killed_server_was_down(three):
    run = bench_during(three, ["--contended", "--workers", "2"], lambda _: three[2].kill())
    assert f"{run['servers'][2]['node']} was down for " in verdicts(run)["server_unavailable"]


def test_a_server_without_memory_is_named_with_its_error(three):
    run = bench_during(three, ["--reuse-names"], lambda _: three[2].command("CONFIG", "SET", "maxmemory", 1))
    assert run["headline"] == verdicts(run)["server_error"]
    assert "OOM" in run["headline"]


def test_a_pause_of_the_client_is_not_charged_to_a_server(three):
    def pause(bench):
        bench.send_signal(signal.SIGSTOP)
        time.sleep(2)
        bench.send_signal(signal.SIGCONT)

    run = bench_during(three, ["--workers", "4"], pause)
    assert "client_paused" in verdicts(run)
    assert run["client_pauses"]["max_us"] > 1.5e6
    assert max(server["max_us"] for server in run["servers"]) < 1.5e6
    assert run["unavailable_seconds"] < 1.5


def test_two_distant_servers_are_slow_and_not_down(three):
    with distant(three[1], 0.3) as second, distant(three[2], 0.3) as third:
        run = measured(f"{three[0].uri},{second},{third}", "--cycles 3 --warmup 0")
    assert "server_slow" in verdicts(run)
    assert [server["verdict"].startswith("slow") for server in run["servers"]] == [False, True, True]
    assert run["outage_count"] == 0


def test_the_first_line_names_a_missed_rate():
    with Servers(1) as servers, distant(servers[0], 0.05) as uri:
        text = output_of(COMMAND, "bench", "--nodes", uri, *PATIENT, "--rate", "1000", "--workers", "1", "--cycles", "10", "--warmup", "0")
    assert re.match(r"This run reached [\d.]+ of 1,000 cycles a second: cycles waited for a free worker", text)
    assert "\nthis process paused: " in text


def test_a_wait_that_runs_out_is_no_outage(three):
    ended = subprocess.run([COMMAND, "bench", "--nodes", three.nodes, *PATIENT, "--json", "--contended", "--threads", "2", "--wait", "50ms",
                            "--hold-time", "700ms", "--seconds", "1.5", "--warmup", "0"], capture_output=True, text=True, check=False)
    run = json.loads(ended.stdout)
    assert (ended.returncode, run["outage_count"]) == (69, 0)
    assert "failed_cycles" in verdicts(run)


@pytest.mark.parametrize("options", ["", "--rate 50", "--contended --processes 2 --wait 2s", "--hold 2"])
def test_a_user_with_limited_names_is_told_about_the_prefix(options):
    with Servers(1) as servers:
        servers[0].command("ACL", "SETUSER", "orders", "on", ">secret", "~*orders:*", "~quorumlock:restarts*", "allchannels", "+@all")
        uri = servers[0].uri.replace("//", "//orders:secret@")
        ended = subprocess.run([COMMAND, "bench", "--nodes", uri, *PATIENT, "--json", "--seconds", "600", *options.split()],
                               capture_output=True, text=True, check=False, timeout=100)
        assert measured(uri, f"--prefix orders: --cycles 5 --warmup 0 {options}")["clean"]
    run = json.loads(ended.stdout)
    assert (ended.returncode, run["outage_count"], run["warmup_unavailable_seconds"]) == (69, 0, 0)
    assert run["headline"] == verdicts(run)["error"]
    assert "--prefix" in run["headline"]
    assert "--prefix" in ended.stderr


def test_a_refused_command_is_not_blamed_on_the_prefix():
    with Servers(1) as servers:
        servers[0].command("ACL", "SETUSER", "default", "-set")
        ended = subprocess.run([COMMAND, "bench", "--nodes", servers.nodes, *PATIENT], capture_output=True, text=True, check=False)
    assert ended.returncode == 69
    assert "--prefix" not in ended.stdout + ended.stderr


def test_a_lost_lock_gives_the_error_of_its_renewal():
    with Servers(1) as servers:
        servers[0].command("ACL", "SETUSER", "default", "-pexpire")
        ended = subprocess.run([COMMAND, "bench", "--nodes", servers.nodes, *PATIENT, "--no-fence", "--hold", "1", "--renew", "--ttl", "2s",
                                "--seconds", "2.1"], capture_output=True, text=True, check=False)
    assert ended.returncode == 69
    assert re.search(r"renewals failed on 1 of 1 server.*\n.*pexpire", ended.stderr), ended.stderr
    assert "--ttl" not in ended.stderr


def test_a_low_rate_and_a_duration_are_accepted():
    run = measured("memory:", "--rate 0.8 --seconds 500ms")
    assert (run["cycles"], run["throughput"], run["options"]["seconds"]) == (1, 0.8, 0.5)


def test_compare_accepts_the_run_that_it_advises_and_knows_every_option(tmp_path):
    for name, grace in (("old", "5s"), ("new", "0")):
        run = measured("memory:", f"--rate 20 --seconds 1 --outage-grace {grace}")
        (tmp_path / name).write_text(json.dumps(run))
    said = subprocess.run([COMMAND, "bench", "compare", "old", "new"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert 'differ in outage_grace: "5s" and "0"' in said.stdout
