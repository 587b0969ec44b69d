"""Mistakes of a hurried programmer in C++, C and the shell. Each works, fails or warns by default.

Those in Python are in bindings/python/tests/test_mistakes.py, those in Node.js in bindings/node/tests.mjs.
"""

import os
import re
import shutil
import subprocess
import tempfile

import pytest
from project import BUILD, COMMAND, ROOT, output_of

PRELUDE = """
#include <mutex>
#include <thread>
#include <quorumlock/election.h>
#include <quorumlock/mutex.h>
#include <quorumlock/named_locks.h>
using namespace quorumlock;
using namespace std::chrono_literals;
extern LockService locks;
extern NamedLocks named;
extern NamedLocksInterface& any;
extern Lock mine;
extern Mutex mutex;
void work();
Task<> work_later();
// The shapes of other libraries' types.
struct Lazy { struct promise_type; };
struct Future { bool valid() const; bool hasValue() const; int value(); Future& wait() &; explicit operator bool() const; };
struct Awaiter { bool await_ready(); void await_suspend(std::coroutine_handle<>); int await_resume(); };
template <class T> struct Maybe {
    struct promise_type;
    struct EarlyReturn { bool await_ready(); void await_suspend(std::coroutine_handle<promise_type>); T await_resume(); };
    EarlyReturn operator co_await();
    bool hasValue() const;
    T& value();
    explicit operator bool() const;
};
struct Message { bool wait() const; void clear_wait(); bool valid() const; };
struct Reply { long wait() const; bool joinable() const; };
template <class T> struct Link { T value; };
struct Incomplete;
struct Page { using iterator = int; using allocator_type = int; using value_type = Link<Incomplete>; };
// Members that don't compile for every T.
template <class T> struct Box {
    using value_type = T;
    T content;
    explicit operator bool() const;
    auto valid() const { return content.valid(); }
    auto has_value() const { return content.has_value(); }
    auto value() const { return content.value(); }
};
template <class T> struct BoxedJob : Awaiter { T content; auto value() { return content.value(); } };
template <class T> struct Traced { T inner; explicit operator bool() const; auto wait() { return inner.wait(); } };
template <class Start, class End> struct Job : Awaiter { struct promise_type { Start initial_suspend(); End final_suspend(); }; };
struct Retry { auto operator()(auto lock) { if (!lock) locks.acquire("a").then(*this); } };
template <class T> T make();
template <class T> T make_with(Lock&);
"""
RELEASED, KEEP, EXTEND = "released at the end of this expression", "you don't have the lock", "extension can fail"
# The compiler warns without any option: the code, and words of the warning.
WARNINGS = [
    ('if (locks.acquire("a").get()) work();', RELEASED),
    ('if (!locks.try_acquire("a").get()) co_return; work();', RELEASED),
    ('if (co_await locks.acquire("a")) work();', RELEASED),
    ('if (locks.acquire("a").get().has_value()) work();', RELEASED),
    ('if (locks.acquire("a").get()->held()) work();', RELEASED),
    ('if (locks.acquire_slot("a", 2).get()) work();', RELEASED),
    ('if (locks.acquire_all({"a", "b"}).get()) work();', RELEASED),
    ('locks.acquire("a"); work();', "nodiscard"),
    ('locks.acquire("a").get(); work();', "nodiscard"),
    ('locks.acquire("a").get().value(); work();', KEEP),
    ('locks.acquire("a").get().value_or_throw(); work();', KEEP),
    ('*locks.acquire("a").get(); work();', KEEP),
    ('named.try_acquire("a").get().value(); work();', KEEP),
    ('(void)locks.with_lock("a", {}, [](Lock&) { return work_later(); });', "before the coroutine"),
    ('(void)locks.with_lock("a", {}, [](Lock&) { return std::async(work); });', "before the coroutine"),
    ('locks.with_lock("a", {}, [](Lock&) { work(); });', "nodiscard"),
    ('if (named.execute("a", work)) work();', "function did not run"),
    ("mine.extend(30s); work();", EXTEND),
    ("mine.extend(30s).get(); work();", "nodiscard"),
    ('locks.extend("a", "token", 30s); work();', EXTEND),
    ('named.extend("a"); work();', EXTEND),
    ('any.extend("a"); work();', "ignoring return value"),
    ('any.try_acquire("a"); work();', "ignoring return value"),
    ("mine.held(); work();", "only reports"),
    ("mutex.try_lock(); work();", "nodiscard"),
]
BLOCK = '(void)locks.with_lock("a", {}, make_with<TYPE>);'
EXECUTES = [f'(void)any.{call}("a", make<TYPE>{options});' for call in ("execute", "execute_async") for options in ("", ", {.wait = 1s}")]
JOB = '(void)locks.once("a", 1h, make<TYPE>);'
THEN = 'locks.acquire("a").then([](auto) -> TYPE { return make<TYPE>(); });'
UNFINISHED = ("Lazy", "Future", "std::future<int>", "std::thread", "Maybe<Future>", "std::optional<Task<>>", "Task<Future>",
              "std::vector<Future>", "Result<std::vector<Future>>")
WARNINGS += [(call.replace("TYPE", each), "before the coroutine") for call, types in [
    (BLOCK, (*UNFINISHED, "Awaiter")), *((call, UNFINISHED) for call in EXECUTES), (JOB, ("Future", "Maybe<Future>"))] for each in types]
WARNINGS_WITH_WALL = [
    ('auto lock = locks.acquire("a"); work();', "unused"),
]
ERRORS = [
    ('if (locks.acquire("a")) work();', "bool"),
    ('if (named.try_acquire("a").get()) work();', "bool"),
    ('if (named.try_acquire("a").get() == false) co_return; work();', "no match|invalid operands"),
    ('auto lock = locks.acquire("a", {.ttl = 30});', "convert|viable|matching"),
    ('Lock copy = mine;', "deleted"),
    ("[]() -> Result<int> { return {}; };", "explicit|convert"),
]
# The program says so when it runs. Another client holds "taken".
AT_RUN_TIME = [
    ('auto lock = locks.acquire("taken").get();', "never looked at the result"),
    ('auto lock = locks.acquire("taken").get().transform_error([](Error error) { return error; });', "never looked at the result"),
    ('auto all = locks.acquire_all({"a", "taken"}).get();', "never looked at the result"),
    ('auto lock = locks.acquire("taken").get().value();', "LockException.*\\s.*contended"),
    ('auto lock = *locks.acquire("taken").get();', "holds an error: contended"),
    ('Mutex m(locks, "a"); m.lock(); std::thread([&] { m.unlock(); }).join();', "has not locked it"),
    ('Mutex m(locks, "a"); m.lock(); m.lock();', "use a RecursiveMutex"),
    ('locks.acquire("taken").then([](auto) {}); (void)locks.inspect("taken").as_future().get();',
     "never looked at the result"),
    ('auto lock = locks.acquire("taken").as_future(); lock.wait();', "never looked at the result"),
    ('auto own = LockService::open("memory:", {.node_timeout = 20s}).value(); auto lock = own.acquire("a").get();'
     "own = std::move(locks);", "keeps these locks until the program releases them"),
    ('auto lock = locks.acquire("a", {.ttl = 300ms, .wait = 20s, .renew = false}).get();'
     "while (lock->held()) std::this_thread::sleep_for(10ms);"
     '(void)locks.inspect("a").get(); (void)locks.inspect("a").get();', "set the option renew"),
    ('locks.acquire("a").then([](auto) {}); (void)locks.inspect("a").as_future().get();', "never looked at the result"),
    ('Mutex(locks, "a").lock();', "destroyed while it was locked"),
    ('Election leader(locks, "a", {.ttl = 25h}); (void)locks.nodes().as_future().get();', "left an election: a: ttl"),
    ('std::cerr << locks.acquire("a", {.wait = std::chrono::seconds::max()}).get().error();', "use limits::kMaxWait"),
    ('auto lock = locks.acquire("taken").get(); if (lock) return 1;', "^$"),
    ('auto slot = locks.acquire_slot("taken", 3, {.wait = 20s}).get().value();', "^$"),
]
CORRECT = [
    'if (auto lock = locks.acquire("a").get()) work();',
    'auto lock = co_await locks.acquire("a"); if (!lock) co_return; work(); (void)co_await lock->release();',
    'auto lock = locks.acquire("a").get().value(); work();',
    'auto lock = locks.acquire("a").get(); mine = std::move(lock).value(); mine.release();',
    'if (locks.acquire("a").get().transform([](Lock lock) { work(); return lock.fence(); })) work();',
    'if (!locks.with_lock("a", {}, [](Lock& lock) { return lock.extend(1s); })) work();',
    'auto run = named.execute("a", work_later); if (run && run->ran()) work();',
    'if (named.try_acquire("a").get().value()) work();',
    "if (mine.extend(30s).get()) work();",
    'locks.nodes().get().value(); std::scoped_lock guard(mutex); work();',
    '(void)locks.with_lock("a", {}, [](Lock&) { return named.execute_async("b", [text = std::string()] {}); });',
    *(call.replace("TYPE", each) for call in (BLOCK, *EXECUTES, JOB) for each in ("Maybe<int>", "std::optional<int>", "Result<void>", "Box<int>")),
    *(call.replace("TYPE", each) for call in EXECUTES for each in ("Awaiter", "BoxedJob<int>", "Task<Maybe<int>>")),
    *(BLOCK.replace("TYPE", each) for each in ("Reply", "Message", "std::vector<Reply>", "std::shared_ptr<Link<Incomplete>>", "Page")),
    *(THEN.replace("TYPE", each) for each in ("std::future<int>", "Operation<void>", "Task<>&", "Traced<int>", "Incomplete&",
                                              "Job<std::suspend_never, Awaiter>", "Job<std::suspend_always, std::suspend_never>")),
    'locks.acquire("a").then(Retry());',
]


@pytest.mark.ci
class TestCpp:
    def compile(self, snippets, *flags):
        """Yields each compiler's messages for each snippet. Our headers are system headers, as after installing."""
        text = PRELUDE + "".join(f'#line 1 "case{i}"\nTask<> case{i}() {{ {code} co_return; }}\n'
                                 for i, code in enumerate(snippets))
        for compiler in ("g++", "clang++-22"):
            if not shutil.which(compiler) and not os.environ.get("CI"):
                print(f"SKIPPED {compiler}: it is not installed")
                continue
            ended = subprocess.run([compiler, "-std=c++20", "-isystem", ROOT / "include", "-S", "-o", os.devnull,
                                    *flags, "-xc++", "-"], input=text, text=True, capture_output=True, check=False)
            yield compiler, ended

    def expect(self, kind, cases, *flags):
        for compiler, ended in self.compile([code for code, _ in cases], *flags):
            assert (ended.returncode == 0) == (kind == "warning"), ended.stderr
            for i, (code, words) in enumerate(cases):
                lines = re.findall(rf"^case{i}:.* {kind}: .*", ended.stderr, re.MULTILINE)
                assert re.search(words, "\n".join(lines)), (compiler, code)

    def test_the_compiler_warns(self):
        self.expect("warning", WARNINGS)

    def test_the_compiler_warns_of_a_future_from_a_coroutine_of_asio(self):
        code = 'using Work = asio::awaitable<std::future<int>>; (void)make<AsioLocks>().with_lock("a", {}, &make_with<Work>);'
        self.expect("warning", [(code, "before the coroutine")], "-DQUORUMLOCK_STANDALONE_ASIO", "-DASIO_HAS_CO_AWAIT",
                    "-DASIO_HAS_STD_COROUTINE", "-include", "quorumlock/asio.h")

    def test_the_compiler_warns_of_a_coroutine_that_then_never_starts(self):
        calls = ['locks.acquire("a").then([](Result<Lock>) -> Task<> { co_return; });', THEN.replace("TYPE", "Task<int>")]
        for call in calls:  # gcc shows only the first such warning of a file.
            for compiler, ended in self.compile([call], "-fsyntax-only"):
                assert ended.returncode == 0, (compiler, ended.stderr)
                assert len(re.findall("warning: .*never starts", ended.stderr)) == 1, (compiler, ended.stderr)
                assert "case0:1" in ended.stderr

    def test_without_warnings_no_member_of_a_result_is_compiled(self):
        calls = [call.replace("TYPE", each) for call in (BLOCK, *EXECUTES, JOB) for each in ("Traced<int>", "Future")]
        calls.append(THEN.replace("TYPE", "Task<>"))
        for compiler, ended in self.compile(calls, "-DQUORUMLOCK_NO_MISTAKE_WARNINGS", "-Werror"):
            assert ended.returncode == 0, (compiler, ended.stderr)

    def test_the_compiler_warns_of_an_operation_whose_result_nobody_takes(self):
        self.expect("warning", WARNINGS_WITH_WALL, "-Wall")

    def test_the_compiler_refuses(self):
        self.expect("error", ERRORS)

    def test_the_program_says_so(self):
        cases = "".join(f"if (argc == {i + 1}) {{ {code} }}\n" for i, (code, _) in enumerate(AT_RUN_TIME))
        text = PRELUDE + f"""#include <iostream>
            #include <thread>
            int main(int argc, char**) {{
                auto locks = LockService::open("memory:", {{.node_timeout = 20s}}).value();
                const Lock other = locks.acquire("taken").get().value();
                {cases} }}"""
        build = BUILD
        with tempfile.TemporaryDirectory() as place:
            output_of("g++", "-std=c++20", f"-I{ROOT}/include", "-xc++", "-", "-o", f"{place}/a",
                      f"-L{build}", f"-Wl,-rpath,{build}", "-Wl,-S", "-lquorumlock", "-pthread",
                      *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split(),
                      input=text)
            for i, (code, words) in enumerate(AT_RUN_TIME):
                ended = subprocess.run([f"{place}/a", *"x" * i], cwd=place, text=True, capture_output=True,
                                       timeout=60, check=False)
                assert re.search(words, ended.stderr), code

    def test_correct_code_gets_no_warning(self):
        for _, ended in self.compile(CORRECT, "-Wall", "-Wextra", "-Wpedantic", "-Wshadow"):
            assert (ended.returncode, ended.stderr) == (0, "")


# `work` fails if another client could take the lock $N while it runs.
WORK = """#!/bin/sh
sleep "${1:-0}"
quorumlock acquire "$N" >/dev/null 2>&1
[ $? = 75 ] && echo protected >>result || echo unprotected >>result
"""
WORKS = [
    """quorumlock run "$N" -- sh -c 'work 0.3 &'""",
    """quorumlock run "$N" -- sh -c 'nohup setsid work 0.3 >/dev/null 2>&1 &'""",
    'quorumlock run "$N" --ttl 2s --node-timeout 5s -- work 2.2',
]
FAILS = [
    'quorumlock run "$UNSET" -- work',
    "quorumlock run $UNSET -- work",
    'quorumlock run "$N" && work',
    'quorumlock run "$N" --ttl 30 -- work',
    'quorumlock run "$N" --wait -- work',
    'quorumlock run "$N" --once-per 24 -- work',
    'quorumlock run "$N" --once-per 1h --run-key "$UNSET" -- work',
    'quorumlock run "$N" --slots "$UNSET" -- work',
    'quorumlock run "$N" --nodes "$QUORUMLOCK_NODES,$QUORUMLOCK_NODES" -- work',
    'quorumlock run "$N" -- --wait 5s work',
    'quorumlock run "$N" -- N=other work',
    'quorumlock run "$N" -- "work && work"',
    'quorumlock acquire "$N" -- work',
    'quorumlock run "$N" -- quorumlock run "$N" -- work',
    'QUORUMLOCK_NODES= quorumlock --config /dev/null run "$N" -- work',
    'TOKEN=$(quorumlock acquire "$N"); quorumlock extend "$N" "$TOKEN" && work',
    'TOKEN=$(quorumlock acquire "$N" --ttl 1s --wait 20s --only-token); sleep 1.1; quorumlock extend "$N" "$TOKEN" && work',
]
WARNS = [
    ('quorumlock acquire "$N"; quorumlock acquire "$N" --conflict-exit-code 0', "held by"),
    ('quorumlock run "$N" --prefix "$UNSET" -- true', "--prefix is empty"),
    ('quorumlock run "$N" --nodes memory: -- true', "nobody else is kept out"),
    ('QUORUMLOCK_NODES=memory: quorumlock acquire "$N"', "nobody else is kept out"),
]


class TestC:
    """Another client holds "taken"."""

    CASES = (
        ('if (ql_acquire(locks, "taken", NULL)) puts("work");', "nobody took the result"),
        ('t = ql_acquire(locks, "taken", NULL); if (ql_wait(t, -1)) puts("work"); ql_ticket_free(t);', "without ql_take"),
        ('t = ql_acquire(locks, "a", NULL); ql_wait(t, -1); int ok = ql_result(t) == QL_OK; ql_ticket_free(t);'
         'if (ok) puts("work");', "without ql_take"),
        ('options.ttl = 300; options.wait = 20000; options.renew = QL_RENEW_OFF; t = ql_acquire(locks, "a", &options); ql_wait(t, -1);'
         'ql_lock *lock = ql_take_lock(t); ql_wait(ql_lost(lock), -1);', 'the lock "a" was lost'),
        ('ql_acquire(locks, "a", NULL); puts("work");', "nobody took the result"),
        ('t = ql_acquire(locks, "taken", NULL); ql_wait(t, -1); if (ql_take_lock(t)) return 1;', "^$"),
    )

    def test_the_compiler_or_the_program_warns(self):
        cases = "".join(f"if (argc == {i + 1}) {{ {code} }}\n" for i, (code, _) in enumerate(self.CASES))
        text = f"""#include <stdio.h>
            #include <quorumlock/c.h>
            int main(int argc, char **argv) {{
                ql_service_options slow = {{.size = sizeof slow, .node_timeout = 20000}};
                ql_acquire_options options = {{.size = sizeof options}};
                ql_service *locks = ql_open("memory:", &slow, NULL);
                ql_ticket *t = ql_acquire(locks, "taken", NULL);
                if (!ql_wait(t, -1) || !ql_take_lock(t)) return 1;
                {cases} ql_service_free(locks); }}"""
        build = BUILD
        with tempfile.TemporaryDirectory() as place:
            compiled = subprocess.run(
                ["g++", f"-I{ROOT}/include", "-xc", "-", "-o", f"{place}/a", f"-L{build}", f"-Wl,-rpath,{build}",
                 "-Wl,-S", "-lquorumlock", "-pthread",
                 *output_of("pkg-config", "--libs", "libuv", "hiredis", "openssl").split()],
                input=text, text=True, capture_output=True, check=False)
            assert (compiled.returncode, compiled.stderr.count("ignoring return value")) == (0, 1), compiled.stderr
            for i, (code, words) in enumerate(self.CASES):
                ended = subprocess.run([f"{place}/a", *"x" * i], text=True, capture_output=True, timeout=60, check=True)
                assert re.search(words, ended.stderr), code


@pytest.fixture
def shell(servers, tmp_path):
    """Returns how a line ended, and what `work` found."""
    def run(line):
        work, result = tmp_path / "work", tmp_path / "result"
        work.write_text(WORK)
        work.chmod(0o755)
        result.touch()
        ended = subprocess.run(
            ["sh", "-c", line], cwd=tmp_path, text=True, capture_output=True, timeout=60, check=False,
            env={"PATH": f"{tmp_path}:{COMMAND.parent}:{os.environ['PATH']}", "QUORUMLOCK_NODES": servers.nodes, "N": "job"})
        return ended, result.read_text()
    return run


@pytest.mark.parametrize("line", WORKS)
def test_the_line_works(shell, line):
    ended, found = shell(line)
    assert (ended.returncode, found) == (0, "protected\n"), ended


@pytest.mark.parametrize("line", FAILS)
def test_the_line_fails_before_the_work(shell, line):
    ended, found = shell(line)
    assert ended.returncode != 0 and ended.stderr and not found


@pytest.mark.parametrize(("line", "words"), WARNS)
def test_the_line_warns(shell, line, words):
    assert re.search(words, shell(line)[0].stderr)
