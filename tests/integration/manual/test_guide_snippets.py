"""Each C++ snippet of the guides that takes a lock leaves it free when its work throws.

The Python and Node.js snippets are tested with their packages.
"""

import os
import re
import signal
import subprocess

import pytest
from project import BUILD, ROOT, output_of, until

pytestmark = pytest.mark.ci
TAKES_A_LOCK = re.compile(r"(acquire\w*|once|execute|with_lock)\(|Mutex |Election ")
PRELUDE = r"""
#include <utility>
#include <asio.hpp>
#include <atomic>
#include <csignal>
#include <iostream>
#include <mutex>
#include <quorumlock/asio.h>
#include <quorumlock/election.h>
#include <quorumlock/handover.h>
#include <quorumlock/mutex.h>
#include <quorumlock/named_locks.h>
using namespace quorumlock;
using namespace std::chrono_literals;
struct Failure {};
int failing_work(auto&&...) { std::puts("threw"); std::fflush(stdout); throw Failure(); }
struct Output { Output& operator<<(const auto&) { failing_work(); return *this; } } output;
void wait_for_shutdown() { std::getchar(); }
asio::awaitable<void> ship_order(std::uint64_t) { failing_work(); co_return; }
struct { bool done() { return false; } void run() { failing_work(); } } order, stock_update, payment, report, clean_up, cache_fill;
int fail(const Error&) { std::abort(); }
int queue_retry() { std::abort(); }
asio::io_context io;
int cache_readers;
/// What a snippet returns.
struct Anything { Anything(auto&&...) {} };
"""
MAIN = """
int main(int, char** argv) {
    auto service = LockService::open().value();
    auto named = NamedLocks::over(service);
    try { snippets[std::atoi(argv[1])](service, named); } catch (const Failure&) {}
    std::getchar();
}
"""
WORK = re.compile(r"\b(write_order|read_prices|crawl|move_money|schedule_next_job|write_video|update_balance)\(")


def snippets():
    for page in sorted((ROOT / "docs/guides").glob("*.md")):
        for i, code in enumerate(re.findall(r"```cpp\n(.*?)```", page.read_text(), re.DOTALL)):
            has_work = ("locks.try_acquire" not in code or ".run()" in code) and "observe_leader" not in code
            has_its_own_test = page.stem in ("c", "cpp-server", "shutdown")  # See tests/install, test_grpc_server.py, test_shutdown.py.
            if TAKES_A_LOCK.search(code) and "TEST(" not in code and has_work and not has_its_own_test:
                yield f"{page.stem}-{i}", code


SNIPPETS = dict(snippets())


def as_function(code, name):
    """The service outlives the function, because closing it would release every lock."""
    code = WORK.sub("failing_work(", code).replace("std::cout", "output").replace("return 42", "return failing_work()")
    outside, locks = "", "auto& locks = service;"
    if "int main()" in code:
        code = code[code.index("\n\n", code.index("::open(")) : code.rindex("}")]
    if "co_spawn" in code:
        outside, _, code = code.rpartition("\n\n")
    if "locks->" in code or "*locks" in code:
        locks = "auto* locks = &service;"
    if "locks.execute" in code or "locks.try_acquire" in code:
        locks, code = "auto& locks = named;", code.replace("return;", "return 0;")
    return f"{outside}\nAnything {name}(LockService& service, NamedLocks& named) {{ {locks}\n{code}\nreturn 0; }}\n"


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    path = tmp_path_factory.mktemp("snippets") / "program"
    names = [f"snippet{i}" for i in range(len(SNIPPETS))]
    text = PRELUDE + "".join(map(as_function, SNIPPETS.values(), names, strict=False))
    text += f"const std::array snippets{{{', '.join(names)}}};" + MAIN
    output_of("g++", "-std=c++20", f"-I{ROOT}/include", "-xc++", "-", "-o", path, f"-L{BUILD}", f"-Wl,-rpath,{BUILD}",
              "-Wl,-S", "-lquorumlock", "-pthread", *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split(),
              input=text)
    return path


@pytest.mark.parametrize("name", SNIPPETS)
def test_work_that_throws_leaves_no_lock(program, servers, tmp_path, name):
    count = "local n = 0 for _, key in ipairs(redis.call('KEYS', '*')) do "
    count += "if not key:find('^quorumlock:') then n = n + 1 end end return n"
    with subprocess.Popen(["timeout", "60", program, str(list(SNIPPETS).index(name))], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True, cwd=tmp_path,
                          env={**os.environ, "QUORUMLOCK_NODES": servers.nodes}) as process:
        assert process.stdout.readline() == "threw\n"
        # Only two kinds may last until they expire: a lock that is released by name, and a leader that terminates.
        seconds = 50 if "locks.release" in SNIPPETS[name] else 20
        until(lambda: all(int(servers[i].command("EVAL", count, "0")) == 0 for i in range(3)), seconds)
    assert process.returncode == (-signal.SIGABRT if "Election " in SNIPPETS[name] else 0)
