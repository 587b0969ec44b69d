"""Rule U8 beside real clients of 0.5.2. The bounds show that nobody starves; `benchmarks/run shares` measures the shares."""

import contextlib
import subprocess

import pytest
import releases
from project import BUILD, ROOT, output_of, until

pytestmark = pytest.mark.full


@pytest.fixture(scope="module")
def contenders(tmp_path_factory):
    def build(sources, library):
        program = tmp_path_factory.mktemp("contender") / "program"
        output_of("g++", "-std=c++20", "-s", f"-I{sources}/include", ROOT / "benchmarks/contention/contender.cpp",
                  library / "libquorumlock.a", "-o", program, "-pthread",
                  *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split())
        return program

    return {"new": build(ROOT, BUILD), "old": build(releases.sources("0.5.2"), releases.command("0.5.2").parent)}


@pytest.mark.parametrize("slots", [0, 1, 2])
@pytest.mark.parametrize("new", [1, 5])
def test_neither_version_starves(contenders, servers, tmp_path, slots, new):
    counts = {"new": new, "old": 6 - new}

    def events(version, event):
        return (tmp_path / version).read_text().count(f" {event}\n")

    with contextlib.ExitStack() as cleanup:
        processes = [
            cleanup.enter_context(subprocess.Popen([contenders[version], servers.nodes, "1", "10", "2", str(slots)], bufsize=0,
                                                   stdin=subprocess.PIPE, stdout=cleanup.enter_context((tmp_path / version).open("a"))))
            for version, count in counts.items() for _ in range(count)]
        until(lambda: events("new", "ready") + events("old", "ready") == 6)
        for process in processes:
            process.stdin.write(b"\n")
        until(lambda: events("new", "granted") + events("old", "granted") >= 600)
        each = [events(version, "granted") / count for version, count in counts.items()]
    assert max(each) <= 5 * min(each), each
