"""gcc 12 destroys the members of a lambda or an aggregate twice if it is written inside a co_await expression.

It is the compiler of Debian 12, so programs that use the Debian packages meet that.
"""

import re
import shutil
from pathlib import Path

import pytest
from linking import attempt, install_the_build
from project import lacks

pytestmark = [pytest.mark.ci, pytest.mark.weekly]
GCC_12 = shutil.which("g++-12")
PROGRAM = """#include <utility>
#include <asio.hpp>
#include <quorumlock/asio.h>
#include <quorumlock/named_locks.h>
#include <quorumlock/task.h>
using namespace quorumlock;
using Number = asio::awaitable<int>;
const auto shared = std::make_shared<int>(1);

asio::awaitable<void> wrong(AsioLocks locks, NamedLocks& named) {
    (void)co_await locks.with_lock("a", {}, [own = shared](Lock&) -> Number { co_return *own; });  // warns
    (void)co_await locks.async_get(named.execute_async("a", [own = shared] { return *own; }), asio::use_awaitable);  // warns
}

Number one(Lock&) { co_return 1; }

Number right(AsioLocks locks) {
    auto work = [own = shared](Lock&) -> Number { co_return *own; };
    auto unique = [own = std::make_unique<int>(1)](Lock&) -> Number { co_return *own; };
    int sum = (co_await locks.with_lock("a", {}, work)).value();
    sum += (co_await locks.with_lock("a", {}, one)).value();
    sum += (co_await locks.with_lock("a", {}, [&](Lock& lock) { return work(lock); })).value();
    sum += (co_await locks.with_lock("a", {}, std::ref(unique))).value();
    sum += (co_await locks.with_lock("a", {}, std::move(unique))).value();  // warns
    co_return sum;
}

Task<bool> with_the_options_of_0_1(LockService& locks, std::stop_token stop) {
    auto lock = co_await locks.acquire("b", {.stop = stop});
    co_return lock.has_value();
}

int main() {
    auto service = LockService::open("memory:").value();
    asio::io_context io;
    auto sum = asio::co_spawn(io, right({io.get_executor(), service}), asio::use_future);
    io.run();
    std::stop_source source;
    const bool before = sync_wait(with_the_options_of_0_1(service, source.get_token()));
    source.request_stop();
    const bool after = sync_wait(with_the_options_of_0_1(service, source.get_token()));
    std::printf("%d %ld %d %d", sum.get(), shared.use_count(), before, after);
}
"""


def messages_of_a_build(directory, *flags):
    """Builds and runs the program."""
    if not Path("/usr/include/asio.hpp").exists():
        lacks("Asio")
    installed = install_the_build(directory / "prefix")
    (directory / "app.cpp").write_text(PROGRAM)
    # The library needs the libstdc++ of the compiler that has built it.
    runtime = attempt("c++", "-print-file-name=libstdc++.so").stdout.strip()
    # CMake includes the headers of an installed library as system headers.
    built = attempt(GCC_12 or "c++", "-std=c++20", "-Wall", "-Werror", *flags, "-DQUORUMLOCK_COMPAT_0_1", directory / "app.cpp",
                    "-isystem", installed.prefix / "include", *installed.flags("quorumlock", "--libs"), runtime, "-o", directory / "app")
    assert built.returncode == 0, built.stdout
    assert attempt("setarch", "-R", directory / "app").stdout == "5 1 1 0"
    return built.stdout


def test_a_temporary_gets_a_warning_and_correct_calls_work_with_werror(tmp_path):
    messages = messages_of_a_build(tmp_path, "-fsanitize=address")
    warned = sorted(re.findall(r"inlined from .void (\w+).*\n.*warning: .*gcc 12", messages))
    assert warned == (["right", "wrong", "wrong"] if GCC_12 else []), messages


def test_link_time_optimisation_does_not_make_the_warning_an_error(tmp_path):
    assert ("gcc 12" in messages_of_a_build(tmp_path, "-O1", "-flto")) == bool(GCC_12)
