#!/usr/bin/env python3
"""Keeps the house rules that no compiler keeps.

usage: tidy.py [ROOT]      prints one line a finding, `path:line: [rule] what to do`; exit 1 if any.

Standard library only. The rules are tables at the top; each is shown to bite by test_tidy.py.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator

try:
    import yaml
except ImportError:  # not of the standard library: what needs it is skipped, and says so
    yaml = None

sys.dont_write_bytecode = True
import determinism  # noqa: E402  (beside this file)
import workload  # noqa: E402

# Which parts of lib a part may include. Arrows point down only.
ARROWS = {
    "base": {"base"},
    "protocol": {"base", "protocol"},
    "env": {"base", "env"},
    "resp": {"base", "resp"},
    "nodes": {"base", "protocol", "env", "resp", "nodes"},
    "service": {"base", "protocol", "env", "resp", "nodes", "service"},
    "recipes": {"base", "service", "recipes"},  # clients of the service
    "telemetry": {"base", "env", "telemetry"},
    "testing": {"base", "env", "nodes", "service", "testing"},  # beside the library, in one of its own
    "c": {"base", "env", "service", "recipes", "telemetry", "c"},  # on top of the C++ interface
}

# Public headers of plain values: every layer may use them. The others belong to the top.
VALUE_HEADERS = {"time.h", "error.h", "result.h", "options.h", "token.h", "cause.h", "server_identity.h",
                 "node_loop.h", "detail/inline_function.h"}
# The public interface that the nodes carry out.
NODE_HEADERS = {"node.h", "simple_node.h"}
# Beside the service, not below it: what observers are made of knows events and nothing else.
TELEMETRY_HEADERS = {"observer.h", "telemetry/prometheus.h", "telemetry/tracing.h",
                     "telemetry/logging.h", "telemetry/otlp.h"}
FOR_RECIPES = {f"lib/service/{name}.h" for name in ("handles/service_ref", "errors", "slot_name")}
TOP_LAYERS = ("service", "recipes", "testing", "c")

# Where a foreign library may be included: pattern of the header, then the folders.
FOREIGN = [
    (r"uv\.h|uv/", ("lib/env/", "tests/support/", "tests/unit/env/", "tests/unit/service/",
                    "tests/conformance/", "tests/integration/", "examples/", "benchmarks/",
                    "bindings/node/", "tests/install/")),
    (r"openssl/", ("lib/env/", "tests/support/", "tests/unit/env/", "tests/unit/nodes/",
                   "tests/sim/", "tests/install/")),
    (r"lua|lauxlib|lualib", ("tests/sim/",)),
    (r"hiredis", ("lib/resp/", "examples/fence_redis_key.cpp", "examples/migrating.cpp", "tests/unit/resp/",
                  "tests/install/", "benchmarks/peers/")),
    (r"nlohmann/", ("lib/nodes/dapr/", "lib/telemetry/otlp", "tools/", "tests/")),
    (r"curl/", ("benchmarks/",)),
]

# The operating system, threads and chance: in lib only behind the one door, lib/env.
SYSTEM_HEADERS = re.compile(
    r"(thread|mutex|shared_mutex|atomic|condition_variable|semaphore|latch|barrier|random|ctime|"
    r"time\.h|unistd\.h|poll\.h|fcntl\.h|signal\.h|csignal|netdb\.h|pthread\.h|"
    r"(sys|netinet|arpa|net|linux)/.*)")
# Headers for users' tests may need what users test with.
TESTING_HEADERS = ("include/quorumlock/testing/",
                   {"gmock/gmock.h", "gtest/gtest.h", "atomic", "thread"})
# Only programs that use Asio include these.
ASIO_HEADERS = ("include/quorumlock/detail/asio_", {
    "asio.hpp", "boost/asio.hpp", "mutex",
    "asio/experimental/awaitable_operators.hpp", "boost/asio/experimental/awaitable_operators.hpp"})
SYSTEM_WORDS = re.compile(
    r"std::(this_thread\b|j?thread\b|(?:\w+_)?mutex\b|atomic\w*|condition_variable\w*|"
    r"random_device\b|mt19937\w*|rand\b)"
    r"|\bclock_gettime\b|\bgettimeofday\b|\bgetrandom\b|\bgetenv\b"
    r"|\b(?:steady|system|high_resolution)_clock::now\b")
# What only Linux has: in lib only in the folder that has a portable implementation too.
OS_FOLDER = "lib/env/os/"
LINUX_ONLY = re.compile(
    r"<(linux/\S+|sys/(epoll|eventfd|timerfd|signalfd|inotify|syscall|prctl|random|auxv|sysinfo)\.h)>"
    r"|\b(syscall|SYS_\w+|FUTEX_\w+|(epoll|timerfd|inotify|memfd|pidfd)_\w+|eventfd\w*|signalfd|getrandom|prctl"
    r"|ppoll|pipe2|dup3|accept4|close_range|gettid|getauxval|secure_getenv|memrchr|sched_getcpu|sched_[gs]etaffinity"
    r"|pthread_\w+_np|pthread_condattr_setclock|clock_nanosleep|sem_(timed|clock)wait|sigtimedwait|st_[amc]tim"
    r"|CLOCK_(BOOTTIME|\w+_COARSE)|MADV_\w+|MSG_(NOSIGNAL|MORE)|SOCK_(NONBLOCK|CLOEXEC)|POLLRDHUP"
    r"|TCP_(USER_TIMEOUT|KEEPIDLE|QUICKACK|CORK|INFO)|SO_BUSY_POLL|__linux__|__APPLE__)\b")
# What only Windows has, or asks for it: only in that folder too.
WINDOWS_ONLY = re.compile(
    r"\b(_?_?WIN(32|64)\w*|__MINGW\w+|_MSC_VER|__CYGWIN__|__declspec)\b|<(windows|winsock2|ws2tcpip|wincrypt|io)\.h>")
# The thin thread-safe front of the service: file -> what it may use.
FRONT = {"atomic", "mutex", "recursive_mutex"}
FRONT_FILES = {
    "lib/base/error.cpp",
    "lib/base/observer_check.cpp",
    "lib/base/observer_check.h",
    "lib/base/spelling.cpp",
    "lib/service/handles/lease.h",
    "lib/service/handles/lingering.cpp",
    "lib/service/handles/lock_service.cpp",
    "lib/recipes/named_locks.cpp",
    "lib/service/handles/node_loop.cpp",
    "lib/service/handles/node_loop.h",
    "lib/service/loop/observations.h",
    "lib/service/handles/operation_state.h",
    "lib/telemetry/otlp.cpp",
    "lib/telemetry/prometheus.cpp",
    "lib/recipes/election.cpp",
    "lib/recipes/candidacy.h",
    "lib/recipes/candidacy.cpp",
    "lib/recipes/lock_table.h",
    "lib/recipes/lock_table.cpp",
    "lib/service/handles/service_state.cpp",
    "lib/service/handles/service_state.h",
    "lib/testing/scripted_node.cpp",
}

# Pages whose C++ is taken from the examples, so that it is compiled and run.
SNIPPET_PAGES = {"README.md", "docs/start/first-lock.md", "docs/reference/cpp.md",
                 *(f"docs/guides/{name}.md" for name in ("c", "cpp-server", "database-row", "hand-over", "labels", "leader", "long-jobs",
                                                         "other-libraries", "own-node", "patterns", "read-write", "run-once",
                                                         "semaphores", "several", "testing", "waiting"))}

SAFETY_PAGE = "docs/internals/safety.md"
HAZARD_ROW = re.compile(r"\| (\d+) \|(.*)")
HAZARD_TESTS = re.compile(r"`([\w/]+\.(?:cpp|h))`: ((?:`\w+`(?:, )?)+)")
NAMED_TEST = re.compile(r"`([A-Z]\w+)\.(\w+?)(?:/\w+)?(\.\.\.)?`")
ALERTS_FOLDER = "examples/prometheus/"

C_HEADER = "include/quorumlock/c.h"  # has a guard, because C has no #pragma once
REPEATED_HEADERS = ("include/quorumlock/detail/hide_macros.h", "include/quorumlock/detail/restore_macros.h")
CXX_SUFFIXES = {".h", ".cpp", ".c"}
SKIPPED_FOLDERS = {".git", ".cache", ".venv", "build", "dist", "node_modules", "__pycache__"}
SIGNS_OF_MADE_FOLDERS = ("pyvenv.cfg", "conda-meta", "CMakeCache.txt", "CACHEDIR.TAG")
CLANG_FORMAT_MAJOR = 14
MAX_LINES_IN_LIB = 700
KNOWS_NODES = "tools/cli/servers/"  # the one part of the command that includes lib/nodes

# Put together here so that this file does not contain them.
FORBIDDEN_WORDS = ["../" + "shared", "/" + "work/", "/" + "root/"]

PROJECT_FOLDERS = r"(?:lib|include|tests|tools|docs|examples|benchmarks|cmake|\.ci)"
INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]')
RULE_ID = re.compile(r"\b[Rr]ules?((?:\s*(?:,|and|\.\.|or)?\s*\b[A-Z]\d{1,2}\b)+)")
MARKDOWN_LINK = re.compile(r"(?<!\[)\]\(([^)\s#]+)(?:#[^)]*)?\)")
MARKDOWN_PATH = re.compile(r"`(" + PROJECT_FOLDERS + r"/[\w./-]*)`")
DOCS_PATH = re.compile(r"\bdocs/[\w/-]+\.md\b")


def own_files(directory: pathlib.Path) -> Iterator[pathlib.Path]:
    """Leaves out what is built or installed, under any name. A source archive has no git to ask."""
    for path in directory.iterdir():
        if path.name in SKIPPED_FOLDERS:
            continue
        if path.is_file():
            yield path
        elif path.is_dir() and not any((path / sign).exists() for sign in SIGNS_OF_MADE_FOLDERS):
            yield from own_files(path)


class Tree:
    """The text files of a project, read once."""

    def __init__(self, root):
        self.root = pathlib.Path(root).resolve()
        self.files = {}
        self.findings = []
        self.notes = []
        for path in sorted(own_files(self.root)):
            relative = path.relative_to(self.root)
            try:
                self.files[relative.as_posix()] = path.read_text(encoding="utf-8").split("\n")
            except UnicodeDecodeError:
                continue  # not text, not ours to judge

    def find(self, name, line, rule, what):
        self.findings.append(f"{name}:{line}: [{rule}] {what}")

    def skip(self, what):
        """A check lacks its tool. In CI that is a finding."""
        if os.environ.get("CI"):
            self.findings.append(f"FAILED to check {what}")
        else:
            self.notes.append(f"SKIPPED {what}")

    def exists(self, name):
        return (self.root / name).exists()

    def cxx(self, *folders):
        for name in self.files:
            if pathlib.PurePosixPath(name).suffix in CXX_SUFFIXES and \
                    (not folders or name.startswith(folders)):
                yield name


def without_comments(lines):
    """The same lines with comments and string contents blanked, so that words in them are free."""
    inside = False
    for line in lines:
        if INCLUDE.match(line):
            yield line
            continue
        out = ""
        i = 0
        while i < len(line):
            if inside:
                end = line.find("*/", i)
                inside = end < 0
                i = len(line) if end < 0 else end + 2
            elif line.startswith("//", i):
                break
            elif line.startswith("/*", i):
                inside = True
                i += 2
            elif line[i] == '"':
                end = i + 1
                while end < len(line) and line[end] != '"':
                    end += 2 if line[end] == "\\" else 1
                out += '""'
                i = end + 1
            else:
                out += line[i]
                i += 1
        yield out


def includes(tree, name):
    for number, line in enumerate(tree.files[name], 1):
        match = INCLUDE.match(line)
        if match:
            yield number, match.group(1), match.group(2)


def check_arrows(tree):
    for name in tree.cxx("tools/cli/"):
        for number, _, target in includes(tree, name):
            if target.startswith("lib/nodes/") and not name.startswith("tools/cli/servers/"):
                tree.find(name, number, "arrows", "in the command, only servers/ includes lib/nodes")
    for name in tree.cxx("lib/"):
        layer = name.split("/")[1]
        for number, kind, target in includes(tree, name):
            if layer not in ARROWS:
                tree.find(name, number, "arrows", f"lib/{layer} is no known layer; add its arrows")
                break
            if kind == '"' and target.startswith("lib/"):
                other = target.split("/")[1]
                if other not in ARROWS[layer]:
                    tree.find(name, number, "arrows",
                              f"lib/{layer} must not include lib/{other}; arrows point down only")
                elif layer in ("recipes", "c") and other == "service" and target not in FOR_RECIPES:
                    tree.find(name, number, "arrows", "a recipe uses the service through service_ref.h")
            elif kind == '"':
                tree.find(name, number, "arrows",
                          f'"{target}": lib includes nothing of the project but "lib/..."')
            elif target.startswith("quorumlock/") and layer not in TOP_LAYERS and \
                    target[len("quorumlock/"):] not in VALUE_HEADERS | \
                    (TELEMETRY_HEADERS if layer == "telemetry" else set()) | \
                    (NODE_HEADERS if layer == "nodes" else set()):
                tree.find(name, number, "arrows",
                          f"<{target}> belongs to the service; lib/{layer} lies below it")


def reaches_nodes(tree: Tree, header: str, seen: frozenset[str] = frozenset()) -> bool:
    if header.startswith("lib/nodes/"):
        return True
    if not header.startswith(KNOWS_NODES) or header not in tree.files or header in seen:
        return False
    return any(reaches_nodes(tree, target, seen | {header}) for _, _, target in includes(tree, header))


def check_command(tree):
    for name in tree.cxx("tools/"):
        for number, _, target in includes(tree, name):
            if not name.startswith(KNOWS_NODES) and reaches_nodes(tree, target):
                tree.find(name, number, "arrows", f"only {KNOWS_NODES} includes lib/nodes, also through its headers")


def check_sizes(tree):
    for name, lines in tree.files.items():
        if name.startswith("lib/") and len(lines) - 1 > MAX_LINES_IN_LIB:
            tree.find(name, MAX_LINES_IN_LIB + 1, "size", f"more than {MAX_LINES_IN_LIB} lines: split it by its jobs")


def check_public_headers(tree):
    for name in tree.cxx("include/"):
        for number, kind, target in includes(tree, name):
            public = target.startswith("quorumlock/")
            standard = re.fullmatch(r"[a-z0-9_]+|std(int|def|bool)\.h", target)
            if any(name.startswith(start) and target in its for start, its in (TESTING_HEADERS, ASIO_HEADERS)):
                continue
            if kind == '"' or not (public or standard):
                tree.find(name, number, "public",
                          f"{target}: public headers include <quorumlock/...> and std only")
            elif SYSTEM_HEADERS.fullmatch(target):
                tree.find(name, number, "public", f"<{target}> does not belong in a public header")


def check_paths_of_includes(tree):
    for name in tree.cxx():
        for number, kind, target in includes(tree, name):
            beside = pathlib.PurePosixPath(name).parent / target
            if kind == '"' and not tree.exists(target) and not tree.exists(beside):
                tree.find(name, number, "include",
                          f'"{target}" is neither a path from the root nor beside this file')
            if target.startswith("quorumlock/") and not tree.exists("include/" + target):
                tree.find(name, number, "include", f"<{target}> does not exist")


def check_foreign_libraries(tree):
    for name in tree.cxx():
        for number, _, target in includes(tree, name):
            for pattern, folders in FOREIGN:
                if re.match(pattern, target) and not name.startswith(folders):
                    tree.find(name, number, "foreign",
                              f"{target} may be included in {', '.join(folders)} only")


def check_system(tree):
    for name in tree.cxx("lib/"):
        # The C interface and Mutex are callers as any other.
        if name.startswith(("lib/env/", "lib/c/", "lib/recipes/mutex.cpp")):
            continue
        allowed = FRONT if name in FRONT_FILES else set()
        for number, line in enumerate(without_comments(tree.files[name]), 1):
            match = INCLUDE.match(line)
            if match:
                if SYSTEM_HEADERS.fullmatch(match.group(2)) and match.group(2) not in allowed:
                    tree.find(name, number, "door",
                              f"<{match.group(2)}>: the system is reached through lib/env only")
                continue
            for word in SYSTEM_WORDS.finditer(line):
                if not any(word.group(0).startswith("std::" + a) for a in allowed):
                    tree.find(name, number, "door",
                              f"{word.group(0)}: the system is reached through lib/env only")


def check_linux_only(tree):
    for name in tree.cxx("lib/", "include/"):
        if name.startswith(OS_FOLDER) and name.endswith(".cpp"):
            continue
        for number, line in enumerate(without_comments(tree.files[name]), 1):
            for word in LINUX_ONLY.finditer(line):
                tree.find(name, number, "portable", f"{word.group(0)} is not on every system: use {OS_FOLDER}os.h")


def check_windows_only(tree):
    for name in tree.cxx("lib/", "include/", "bindings/"):
        if name.startswith(OS_FOLDER):
            continue
        for number, line in enumerate(without_comments(tree.files[name]), 1):
            for word in WINDOWS_ONLY.finditer(line):
                tree.find(name, number, "portable", f"{word.group(0)}: code for Windows belongs in {OS_FOLDER}")


def check_headers_once(tree):
    for name in tree.cxx():
        if name.endswith(".h") and "#pragma once" not in tree.files[name] and name not in (C_HEADER, *REPEATED_HEADERS):
            tree.find(name, 1, "once", "a header says #pragma once")


def check_docs(tree):
    for name, lines in tree.files.items():
        markdown = name.endswith(".md")
        here = pathlib.PurePosixPath(name).parent
        for number, line in enumerate(lines, 1):
            wanted = set(DOCS_PATH.findall(line))
            if markdown:
                wanted.update(path.rstrip(".") for path in MARKDOWN_PATH.findall(line))
                for link in MARKDOWN_LINK.findall(line):
                    if "://" not in link and not link.startswith("mailto:"):
                        wanted.add((here / link).as_posix())
            for path in sorted(wanted):
                if not tree.exists(path) and not name.startswith("tests/tidy/"):
                    tree.find(name, number, "docs", f"{path} does not exist")


def bare(lines):
    return [line.strip() for line in lines if line.strip()]


def check_snippets(tree):
    """What a page shows as compiled is a piece of an example, word for word."""
    examples = [bare(tree.files[name]) for name in tree.cxx("examples/")]
    for name in SNIPPET_PAGES & tree.files.keys():
        lines = tree.files[name]
        starts = [i for i, line in enumerate(lines) if line.startswith("```cpp")]
        for start in starts:
            end = lines.index("```", start)
            snippet = bare(lines[start + 1:end])
            if not any(example[i:i + len(snippet)] == snippet
                       for example in examples for i in range(len(example))):
                tree.find(name, start + 1, "snippets", "this code is in no file of examples/")


def check_rule_ids(tree):
    protocol = "\n".join(tree.files.get("docs/internals/protocol.md", []))
    if not protocol:
        return  # then every mention of it is a finding of check_docs
    for name in [*tree.cxx(), *(name for name in tree.files if name.endswith(".lua"))]:
        for number, line in enumerate(tree.files[name], 1):
            for ids in RULE_ID.findall(line):
                for rule in re.findall(r"[A-Z]\d{1,2}", ids):
                    if not re.search(rf"\b{rule}\b", protocol):
                        tree.find(name, number, "rules", f"docs/internals/protocol.md has no rule {rule}")


def check_users_pages(tree):
    """Tests and rule numbers are for those who change quorumlock: docs/internals."""
    for name, lines in tree.files.items():
        if name.startswith("docs/") and name.endswith(".md") and not name.startswith("docs/internals/"):
            for number, line in enumerate(lines, 1):
                if RULE_ID.search(line) or re.search(r"\btests/|`[A-Z]\w+\.\w+_\w+_\w+", line):
                    tree.find(name, number, "users", "a page for users names a test or a rule")


def check_words(tree):
    for name, lines in tree.files.items():
        for number, line in enumerate(lines, 1):
            for word in FORBIDDEN_WORDS:
                if word in line:
                    tree.find(name, number, "words", f"a path of one machine: {word}")


def check_determinism(tree):
    determinism.check(tree, without_comments)


def check_workload(tree):
    workload.check(tree, without_comments)


def check_format(tree):
    names = list(tree.cxx())
    program = shutil.which(f"clang-format-{CLANG_FORMAT_MAJOR}") or shutil.which("clang-format")
    if not program:
        tree.skip("the formatting: clang-format is not installed")
        return
    version = subprocess.run([program, "--version"], capture_output=True, text=True, check=True)
    major = re.search(r"version (\d+)", version.stdout)
    if not major or int(major.group(1)) != CLANG_FORMAT_MAJOR:
        tree.skip(f"the formatting: it is defined by clang-format "
                  f"{CLANG_FORMAT_MAJOR}, here is {version.stdout.strip()}")
        return
    if not names:
        return
    result = subprocess.run([program, "--dry-run", *names], cwd=tree.root,
                            capture_output=True, text=True, check=False)
    bad = {}
    for match in re.finditer(r"^([^\s:]+):(\d+):\d+: warning: code should be", result.stderr,
                             re.MULTILINE):
        bad.setdefault(match.group(1), match.group(2))
    for name, line in bad.items():
        tree.find(name, line, "format", f"run: clang-format -i {name}")


def check_hazards(tree):
    """Every hazard of docs/internals/safety.md is guarded by a test that exists, named with its file."""
    lines = tree.files.get(SAFETY_PAGE, [])
    numbers = []
    for number, line in enumerate(lines, 1):
        row = HAZARD_ROW.match(line)
        if not row:
            continue
        numbers.append(int(row.group(1)))
        tests = HAZARD_TESTS.findall(row.group(2))
        if not tests:
            tree.find(SAFETY_PAGE, number, "hazards", "this row names no `file`: `test`")
        for name, cases in tests:
            text = "\n".join(tree.files.get(name, []))
            for case in re.findall(r"`(\w+)`", cases):
                if not re.search(rf"\(\s*\w+,\s*{case}\s*\)", text):
                    tree.find(SAFETY_PAGE, number, "hazards", f"{name} has no test {case}")
    if numbers != list(range(1, len(numbers) + 1)):
        tree.find(SAFETY_PAGE, 1, "hazards", f"the rows are not numbered 1, 2, 3, ...: {numbers}")


def check_named_tests(tree):
    """`Suite.case` in docs/internals/safety.md is there; "..." and "*" stand for the rest of a name."""
    tests = "\n".join("\n".join(tree.files[name]) for name in tree.cxx("tests/"))
    for number, line in enumerate(tree.files.get(SAFETY_PAGE, []), 1):
        for suite, case, rest in NAMED_TEST.findall(line):
            pattern = rf"TEST\w*\(\s*{suite},\s*{case}" + ("" if rest else r"\s*\)")
            if not re.search(pattern, tests):
                tree.find(SAFETY_PAGE, number, "hazards", f"no test {suite}.{case}{rest}")


def check_alerts(tree):
    """Alert rules are YAML."""
    for name in tree.files:
        if not name.startswith(ALERTS_FOLDER):
            continue
        if yaml is None:
            tree.notes.append(f"SKIPPED the syntax of {name}: Python's yaml is not installed")
            continue
        try:
            yaml.safe_load("\n".join(tree.files[name]))
        except yaml.YAMLError as error:
            tree.find(name, 1, "alerts", f"no YAML: {' '.join(str(error).split())}")


CHECKS = [check_arrows, check_command, check_sizes,
          check_public_headers, check_paths_of_includes, check_foreign_libraries,
          check_system, check_linux_only, check_windows_only,
          check_determinism, check_workload, check_headers_once, check_docs,
          check_snippets, check_rule_ids, check_users_pages, check_words, check_hazards,
          check_named_tests, check_alerts, check_format]


def run(root):
    tree = Tree(root)
    for check in CHECKS:
        check(tree)
    return tree


def main():
    root = sys.argv[1] if len(sys.argv) > 1 else pathlib.Path(__file__).parents[2]
    tree = run(root)
    for line in tree.notes + tree.findings:
        print(line)
    print(f"tidy: {len(tree.files)} files, {len(tree.findings)} findings")
    return 1 if tree.findings else 0


if __name__ == "__main__":
    sys.exit(main())
