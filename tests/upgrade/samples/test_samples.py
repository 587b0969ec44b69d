"""Today's programs read the sample of each stored format, and act on it. They also work with each documented ACL."""

import json
import os
import re
import shlex
import subprocess
import time

import pytest
import sample
from project import BUILD, COMMAND, ROOT, output_of, until
from redis_servers import HOST, Server

pytestmark = pytest.mark.ci
FORMATS = range(1, sample.NEWEST + 1)
ACLS = [line.split(" ", 1) for line in (sample.HERE / "acl.txt").read_text().splitlines()]
# No result may depend on how soon a server replies.
PATIENT = ["--node-timeout", "20s", "--connect-timeout", "20s"]


def scenes(*names):
    """Runs a test for each format that has one of these scenes."""
    return pytest.mark.parametrize(("format_", "scene"), [(each, name) for name in names for each in FORMATS if sample.has(each, name)])


def call(nodes, line, code=0):
    ended = subprocess.run([COMMAND, "--nodes", nodes, *PATIENT, *shlex.split(line)], text=True, capture_output=True, timeout=300, check=False)
    assert ended.returncode == code, ended
    return ended.stdout


def assert_contains(today, saved):
    """Today's report may have more keys."""
    if isinstance(saved, dict):
        assert saved.keys() <= today.keys(), today
        for key, value in saved.items():
            assert_contains(today[key], value)
    elif isinstance(saved, list):
        for pair in zip(today, saved, strict=True):
            assert_contains(*pair)
    elif isinstance(saved, str) and "host7" in saved:  # The words before a reader's note are for people.
        assert today.partition("host7")[1:] == saved.partition("host7")[1:]
    else:
        assert today == saved


class Loaded:
    """A scene on the servers. Loading it checks that today's command reports all that the release has reported."""

    def __init__(self, format_, scene, servers, ago=0, on=None):
        self.nodes, lines = servers.nodes, sample.read(format_, scene, servers, ago)
        self.keys = {line["key"]: line for line in lines if "key" in line}
        self.facts = {name: value for line in lines if not line.keys() & {"key", "command"} for name, value in line.items()}
        for server in on or servers:
            for line in self.keys.values():
                sample.store(line, server)
        for line in lines:
            if "command" in line:
                assert_contains(self.json(line["command"]), line["prints"])

    def call(self, line, code=0):
        return call(self.nodes, line, code)

    def json(self, line, code=0):
        return json.loads(self.call(f"{line} --json", code))

    def runs(self, job):
        return self.call(f"run {job} -- echo ran") == "ran\n"


LOCKS = {"lock": "orders:7", "hash tag": "orders:{7}", "prefix": "orders:7 --prefix app:"}


@scenes(*LOCKS)
def test_a_lock_keeps_others_out_until_its_token_releases_it(format_, scene, servers):
    data, name = Loaded(format_, scene, servers), LOCKS[scene]
    seen = data.json(f"inspect {name}")
    assert seen["holder"] == data.facts["token"]
    assert seen.get("label") == ("billing, (north)" if format_ >= 2 else None)
    data.call(f"acquire {name}", 75)
    data.call(f"extend {name} {data.facts['token']}")
    data.call(f"release {name} {data.facts['token']}")
    data.call(f"acquire {name} --wait 1m")


@scenes(*LOCKS)
def test_the_fencing_token_continues(format_, scene, servers):
    # A counter that is behind the clock may start again there, which would hide that it was not read.
    data, name = Loaded(format_, scene, servers, ago=-3600), LOCKS[scene]
    data.call(f"release {name} {data.facts['token']}")
    [counter] = (line["value"] for key, line in data.keys.items() if "fence:" in key and "orders:" in key)
    assert data.json(f"acquire {name} --wait 1m")["fence"] == int(counter) + 1


@scenes("leader", "kept", "no label")
def test_the_holder_is_named_and_dated(format_, scene, servers):
    data = Loaded(format_, scene, servers, ago=600)
    seen = data.json("inspect orders:7")
    assert 600_000 <= seen["held_for_ms"] < 3_000_000
    assert re.fullmatch(r"host7, pid \d+" + (r" \(billing\)" if scene != "no label" else ""), seen["held_by"])
    data.call("acquire orders:7", 75)


@scenes("slot")
def test_a_slot_stays_taken(format_, scene, servers):
    data = Loaded(format_, scene, servers)
    [taken] = data.json("inspect orders:7 --slots 2")["slots"]
    assert taken["label"] == "billing"
    assert int(data.call("run orders:7 --slots 2 -- sh -c 'echo $QUORUMLOCK_SLOT'")) == 1 - taken["slot"]


@scenes("reader", "readers")
def test_readers_keep_a_writer_out_and_let_a_reader_in(format_, scene, servers):
    data = Loaded(format_, scene, servers)
    assert len(data.json("inspect orders:7")["readers"]) == (1 if scene == "reader" else 2)
    assert data.runs("orders:7 --shared")
    data.call("acquire orders:7", 75)


@scenes("job")
def test_a_job_that_has_run_is_skipped(format_, scene, servers):
    data = Loaded(format_, scene, servers)
    assert not data.runs("report --once-per 24h")
    [job] = data.json("jobs report")["jobs"]
    assert [run["outcome"] for run in job["runs"]] == ["succeeded", "failed"][:2 if format_ >= 3 else 1]
    assert 19 * 3_600_000 < job["last_success"]["counts_for_ms"] <= 20 * 3_600_000


@scenes("run keys", "prefix")
def test_only_the_run_key_that_has_succeeded_is_skipped(format_, scene, servers):
    data, prefix = Loaded(format_, scene, servers), "--prefix app:" if scene == "prefix" else ""
    assert not data.runs(f"report --once-per 24h --run-key 'north {{1}}' {prefix}")
    assert data.runs(f"report --once-per 24h --run-key south {prefix}")
    [job] = data.json(f"jobs report {prefix}")["jobs"]
    assert [(run["run_key"], run["exit_code"]) for run in job["runs"]] == [("south", 0), ("south", 3), ("north {1}", 0)]


@scenes("parallel")
def test_a_parallel_run_keeps_only_its_own_key_out(format_, scene, servers):
    data, job = Loaded(format_, scene, servers), "report --once-per 24h --parallel --run-key"
    assert not data.runs(f"{job} north")
    data.call(f"run {job} south --wait 0 -- true", 75)
    assert data.runs(f"{job} west")


@scenes("line", "line for slots")
def test_a_new_waiter_goes_behind_those_in_the_line(format_, scene, servers):
    data, kind = Loaded(format_, scene, servers), "--slots 1" if scene == "line for slots" else ""
    [line] = (key for key, content in data.keys.items() if "members" in content)
    if format_ >= 5:
        waiters = data.json(f"inspect orders:7 {kind}")["waiters"]
        assert [re.sub(r"\d+ ", "", waiter["who"]) for waiter in waiters] == ["host7, pid (first)", "host7, pid (second)"]
    servers.command("DEL", *(key for key in data.keys if "quorumlock:" not in key))  # The holder releases.
    with subprocess.Popen([COMMAND, *shlex.split(f"run orders:7 --nodes {servers.nodes} {kind} --wait 10m -- true")]) as waiter:
        try:
            until(lambda: servers.command("ZCARD", line) == [3] * 3)
            assert servers[0].command("ZRANGE", line, 0, 1) == list(data.keys[line]["members"])
            with pytest.raises(subprocess.TimeoutExpired):
                waiter.wait(0.3)
            servers.command("ZREM", line, *data.keys[line]["members"])
            assert waiter.wait(120) == 0
        finally:
            waiter.kill()


@pytest.fixture(scope="module")
def receiver(tmp_path_factory):
    return sample.build_hand_over(ROOT, BUILD, tmp_path_factory.mktemp("hand_over") / "program")


@scenes("hand-over", "adopted")
def test_a_hand_over_text_is_adopted_once(format_, scene, servers, receiver):
    data = Loaded(format_, scene, servers)
    result = output_of(receiver, data.facts["hand_over"], input="", env={**os.environ, "QUORUMLOCK_NODES": servers.nodes})
    assert result == ("ok\n" if scene == "hand-over" else "contended\n")


@scenes("first start")
def test_a_recorded_first_start_spares_the_quarantine(format_, scene, servers):
    data = Loaded(format_, scene, servers, on=servers[:1])
    servers[2].kill()
    data.call("acquire a")
    servers[0].command("FLUSHALL")
    servers[1].command("FLUSHALL")
    # So it was the record. This call would wait for the dead server if it were patient.
    assert subprocess.run([COMMAND, "--nodes", servers.nodes, "acquire", "b", "--wait", "0"], capture_output=True, check=False).returncode == 69


@scenes("long lock")
def test_a_restarted_server_waits_for_the_longest_recorded_lock(format_, scene, servers):
    data = Loaded(format_, scene, servers, on=servers[:1])
    servers[2].kill()
    servers[2].start()
    # Its probation comes first.
    assert until(lambda: data.json("nodes", 1)["nodes"][2].get("guarded_ms")) > 30 * 60_000


def promote(servers):
    servers[0].command("REPLICAOF", HOST, servers[1].port)
    servers[0].command("REPLICAOF", "NO", "ONE")


@scenes("promotion")
def test_strict_counts_the_quarantine_from_the_recorded_promotion(format_, scene, servers):
    promote(servers)
    data = Loaded(format_, scene, servers, ago=1800, on=servers[:1])
    promoted, young, _ = data.json("nodes --restart-guard strict --max-ttl 1h", 69)["nodes"]
    assert 0 < promoted["guarded_ms"] < young["guarded_ms"] - 1_500_000
    assert servers[0].command("GET", "quorumlock:promoted") == data.keys["quorumlock:promoted"]["value"]


@scenes("date of a promotion")
def test_the_date_of_a_promotion_does_no_harm(format_, scene, servers):
    promote(servers)
    data = Loaded(format_, scene, servers, ago=3600)
    assert [lock["resource"] for lock in data.json("list")["locks"]] == ["orders:7"]
    call(servers[0].uri, "acquire a --wait 0", 69)  # It is no mark, so it shortens no quarantine.
    call(servers[1].uri, "acquire a --wait 0")
    assert set(servers.command("GET", "quorumlock:restarts:promoted")) == {data.keys["quorumlock:restarts:promoted"]["value"]}


def load_mark(format_, scene, servers, ago=0):
    """On the first server, which is then the only node."""
    if "failover" in scene:
        promote(servers)
    data = Loaded(format_, scene, servers, ago, on=servers[:1])
    data.nodes = servers[0].uri
    return data


@scenes("probation")
def test_a_probation_continues(format_, scene, servers):
    began = time.time()
    data = load_mark(format_, scene, servers, ago=-5)
    data.call("acquire a")
    assert time.time() - began >= 2
    assert servers[0].command("GET", sample.MARK).split()[2] == "open"


@scenes("open mark")
def test_a_mark_quarantines_only_another_process(format_, scene, servers):
    Loaded(format_, scene, servers, on=servers[:2])
    call(servers[0].uri, "acquire a --wait 0")
    call(servers[1].uri, "acquire a --wait 0 --max-ttl 1h", 69)


@scenes("restart", "failover", "lossy failover")
def test_the_quarantine_counts_from_the_date_of_the_mark(format_, scene, servers):
    data = load_mark(format_, scene, servers, ago=1800)
    [node] = data.json("nodes --max-ttl 1h", 69)["nodes"]
    assert 1_500_000 < node["guarded_ms"] < 1_900_000
    data.call("acquire a --wait 0")


@scenes("restart", "failover", "lossy failover")
def test_an_operator_can_end_a_quarantine_unless_its_mark_is_lossy(format_, scene, servers):
    data = load_mark(format_, scene, servers, ago=60)
    data.call("nodes --end-quarantine --skip-former-primary --max-ttl 1h", 1 if "lossy" in scene else 0)
    data.call("acquire a --wait 0 --max-ttl 1h", 69 if "lossy" in scene else 0)


@scenes("ended quarantine")
def test_an_ended_quarantine_stays_ended(format_, scene, servers):
    load_mark(format_, scene, servers).call("acquire a --wait 0 --max-ttl 1h")


@pytest.mark.parametrize("format_", FORMATS)
def test_each_option_of_a_configuration_file_is_read(format_, tmp_path):
    text, file = (sample.directory_of(format_) / "config.json").read_text(), tmp_path / "config.json"
    options = json.loads(text)
    with Server() as server:
        file.write_text(text.replace("<uri>", server.uri))
        output_of(COMMAND, "--config", file, "acquire", "orders:7")
        assert json.loads(output_of(COMMAND, "--config", file, "inspect", "orders:7", "--json"))["label"] == options.get("label", "quorumlock")
        [counter] = server.command("KEYS", "*quorumlock:fence:*")
        assert server.command("PTTL", counter) > 29 * 60_000
        used = json.loads(output_of(COMMAND, "--config", file, "bench", "--json", "--cycles", "1", "--warmup", "0"))["options"]
    shown = options.keys() - {"nodes", "label", "fence_retention"}  # bench has its own values for the last two.
    assert {name: used[name] for name in shown} == {name: options[name] for name in shown}


@pytest.mark.parametrize("format_", FORMATS[1:])
def test_a_bench_result_compares(format_):
    file = sample.directory_of(format_) / "bench.json"
    saved = json.loads(file.read_text())
    compared = json.loads(output_of(COMMAND, "bench", "compare", "--json", file, file))
    run = compared["runs"][0]
    assert compared["same_workload"]
    assert run["throughput"] == saved["throughput"]
    assert (run["acquire_p50_us"], run["acquire_max_us"]) == pytest.approx((saved["acquire"]["p50_us"], saved["acquire"]["max_us"]), rel=0.02)
    assert f"redis {saved['servers'][0]['version']}" in run["setup"]


def acls(pattern):
    return pytest.mark.parametrize("acl", [pytest.param(shlex.split(acl), id=version) for version, acl in ACLS if re.search(pattern, acl)])


def log_in(servers, acl):
    assert set(servers.command(*acl)) == {"OK"}
    return servers.nodes.replace("//", f"//{acl[2]}:PASSWORD@")


def test_the_manuals_acls_are_saved():
    documented = {line for page in (ROOT / "docs").rglob("*.md") for line in re.findall(r"^ACL SETUSER .*", page.read_text(), re.MULTILINE)}
    assert documented
    assert documented <= {acl for _, acl in ACLS}


@acls(r"\+incr")
def test_an_acl_is_sufficient_for_each_kind_of_lock(acl, servers):
    nodes = log_in(servers, acl)
    for line in ("run orders:1", "run orders:2 --shared", "run orders:3 --slots 2", "run orders:4 --also orders:5",
                 "run orders:6 --once-per 1h", "lead orders:7"):
        assert call(nodes, f"{line} -- echo ran") == "ran\n"
    call(nodes, "run orders:6 --once-per 1h -- false")  # It is skipped.
    token = call(nodes, "acquire orders:8 --only-token").strip()
    call(nodes, "acquire orders:8 --wait 300ms", 75)
    for line in (f"extend orders:8 {token}", "inspect orders:8", "leader orders:8", "nodes", f"release orders:8 {token}",
                 "acquire orders:8 --wait 1m", "break orders:8 --yes"):
        call(nodes, line)
    doctor = subprocess.run([COMMAND, "--nodes", nodes, *PATIENT, "doctor", "--resource", "orders:9"], capture_output=True, check=False)
    assert doctor.returncode < 2, doctor.stdout


@acls(r"\+setrange")
def test_the_first_acl_is_sufficient_for_locks_without_a_fencing_token(acl, servers):
    nodes = log_in(servers, acl)
    token = call(nodes, "acquire orders:7 --no-fence --only-token").strip()
    call(nodes, "acquire orders:7 --no-fence --wait 300ms", 75)
    call(nodes, f"extend orders:7 {token}")
    call(nodes, f"release orders:7 {token}")
    servers.command("ACL", "SETUSER", "locks", "+incr")
    assert json.loads(call(nodes, "acquire orders:7 --wait 1m"))["fence"] > 0


@acls(r"\+scan")
def test_an_operators_acl_is_sufficient_for_list(acl, servers):
    call(servers.nodes, "acquire orders:7 --ttl 1h --label billing")
    [lock] = json.loads(call(log_in(servers, acl), "list --json"))["locks"]
    assert (lock["resource"], lock["label"]) == ("orders:7", "billing")


@acls(r"\+sentinel")
def test_a_sentinels_acl_is_sufficient_for_locking(acl, tmp_path):
    with Server() as server:
        (tmp_path / "sentinel.conf").write_text(f"sentinel monitor main {HOST} {server.port} 1\n")
        with Server(tmp_path / "sentinel.conf", "--sentinel") as sentinel:
            assert sentinel.command(*acl) == "OK"
            sentinel.command("ACL", "SETUSER", "default", "off")
            call(f"redis+sentinel://{HOST}:{sentinel.port}/main?sentinel_user=locks&sentinel_password=PASSWORD", "acquire orders:7")
