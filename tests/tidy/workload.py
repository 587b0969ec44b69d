"""Every public call and option appears in the simulated workload; used by tidy.py.

What the simulation cannot use is named here with the reason, and with the tests that use it instead.
"""

import re

HEADERS = "include/quorumlock/"
FOLDER = "tests/sim/"
NOT_WORKLOAD = ("tests/sim/self/", "tests/sim/truth/", "tests/sim/redis/")

# Class -> its header, and how the workload calls what it has of it.
CLASSES = {
    "LockService": ("lock_service.h", r"\blocks(?:\(\)|_)"),
    "Lock": ("lock.h", r"\block_?"),
    "NamedLocksInterface": ("named_locks_interface.h", r"\bnamed_"),
    "NamedLocks": ("named_locks.h", r"\bnamed_"),
    "Operation": ("operation.h", r"[\w)]"),
}
# Options -> their header, and how the workload names them.
OPTIONS = {
    "ServiceOptions": ("options.h", r"\boptions\."),
    "AcquireOptions": ("options.h", r"\boptions\."),
    "Renewal": ("options.h", r"\b(?:renew|renewal_|asked)\."),
}
EXCEPTIONS = {
    "LockService::open": "the world puts its services together itself: tests/integration",
    "LockService::once": "blocks its thread: tests/unit/service/once_test.cpp",
    "LockService::last_run": "schedules use begin_job() instead: tests/unit/service/once_test.cpp",
    "LockService::record_run": "likewise",
    "NamedLocks::open": "likewise: tests/integration",
    "Operation::ready": "belongs to no service, for doubles in tests: tests/unit/service",
    "Operation::as_future": "is then() with a promise: tests/conformance",
    "ServiceOptions::loop": "one thread plays all loops: tests/integration",
    "ServiceOptions::nodes": "the world has Redis servers and sidecars: tests/unit/service",
}

WORD_BEFORE_ARGUMENTS = re.compile(r"(\w+)\s*\(")


def body_of(code, name):
    """What stands between the braces of a class, with nested braces emptied."""
    start = re.search(rf"\b(?:class|struct)\s+(?:\[\[\w+\]\]\s*)?{name}\b[^;{{]*{{", code)
    if not start:
        return None
    depth, out = 1, ""
    for c in code[start.end():]:
        depth += {"{": 1, "}": -1}.get(c, 0)
        if depth == 0:
            break
        if c == "}" and depth == 1:
            out += ";"
        elif depth == 1:
            out += c
    return out


def members(code, name, fields):
    """The names of a class's public functions, or of a struct's fields."""
    public = fields
    for statement in (body_of(code, name) or "").split(";"):
        for label in re.findall(r"\b(public|protected|private)\s*:(?!:)", statement):
            public = label == "public"
        statement = re.sub(r"\b(?:public|protected|private)\s*:(?!:)", "", statement).strip()
        if not public or re.match(r"(?:class|friend|using|static_assert|template\s*<[^>]*>\s*friend)\b",
                                  statement):
            continue
        if "operator" in statement:
            if "operator co_await" in statement and not fields:
                yield "co_await"
            continue
        statement = re.sub(r"^template\s*<[^>]*>", "", statement)  # It may have an "=".
        head = re.split(r"(?<![=!<>])=(?!=)", statement, maxsplit=1)[0]
        call = WORD_BEFORE_ARGUMENTS.search(head)
        if fields and not call and re.search(r"[\w*&>]\s+\w+$", head.strip()):
            yield re.search(r"(\w+)$", head.strip()).group(1)
        elif not fields and call and call.group(1) not in (name, "requires"):
            yield call.group(1)


def check(tree, without_comments):
    def text_of(name):
        code = "\n".join(without_comments(tree.files[name]))
        return re.sub(r"QUORUMLOCK_(MISTAKE|MUST_USE|WARN_IF_UNUSED)(\([^)]*\))?", "", code)

    workload = "\n".join(text_of(name) for name in tree.cxx(FOLDER)
                         if not name.startswith(NOT_WORKLOAD))
    if not workload:
        return
    known = set()
    for table, fields in ((CLASSES, False), (OPTIONS, True)):
        for owner, (header, receiver) in table.items():
            header = HEADERS + header
            if header not in tree.files:
                continue
            for name in sorted(set(members(text_of(header), owner, fields))):
                known.add(f"{owner}::{name}")
                if name == "co_await":
                    pattern = r"\bco_await\b"
                elif fields:
                    pattern = rf"{receiver}{name}\b"
                else:
                    pattern = rf"(?:{receiver}\s*(?:\.|->)|\b{owner}::)\s*{name}\s*\("
                if f"{owner}::{name}" not in EXCEPTIONS and not re.search(pattern, workload):
                    tree.find(header, 1, "workload",
                              f"{owner}::{name} is never used by the simulated clients: use it in "
                              f"tests/sim/clients/sim_client_calls.cpp or tests/sim/plan/plan.cpp, or say in "
                              f"tests/tidy/workload.py why not")
    for name in sorted(EXCEPTIONS.keys() - known):
        if any(HEADERS + header in tree.files and name.startswith(owner + "::")
               for table in (CLASSES, OPTIONS) for owner, (header, _) in table.items()):
            tree.find("tests/tidy/workload.py", 1, "workload", f"there is no {name} any more")
