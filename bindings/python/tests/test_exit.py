"""The exit finalizes the program's objects as it does without the package, also in a subinterpreter."""

import sys

import pytest
from conftest import run_python

# The hook and the filter tie the program's globals to modules that the package's threads refer to.
START = """
import atexit, logging, os, sys, threading, time
later = []
atexit.register(lambda: [each() for each in later])
import quorumlock
sys.excepthook = lambda *error: sys.__excepthook__(*error)
logging.getLogger("quorumlock").addFilter(lambda record: False)
uris, name, path = sys.argv[1:]
locks = quorumlock.connect(uris)
"""
END = """
class Report:
    def __del__(self, open=open, path=path):
        with open(path, "w") as file:
            file.write("total: 42")
report = Report()
"""
PROGRAMS = {
    "handle": "lock = locks.acquire(name).get()",
    "closed with a mutex": "(mutex := locks.lock(name)).acquire(); locks.close()",
    "leader": "locks.elect(name, on_term=lambda term, stop: stop.wait()).wait_elected()",
    "leader that polls, and a follower": "(one := locks.elect(name)).wait_elected(); locks.elect(name)",
    "passwords": "other = quorumlock.connect(uris.replace('://', '://default:x@'), password_provider=lambda node: 'any'); other.nodes()",
    "later exit function": "later.append(lambda: globals().update(mutex=quorumlock.connect(uris).lock(name)) or mutex.acquire())",
}
HOSTS = {
    "threads": "",
    "no epoll": "import select, asyncio; del select.epoll" if sys.platform == "linux" else "",
    "gevent": "import gevent.monkey; gevent.monkey.patch_all()",
}


@pytest.mark.parametrize(("host", "program"), [
    *(("threads", each) for each in PROGRAMS), *((host, each) for host in ("no epoll", "gevent") for each in ("closed with a mutex", "leader")),
])
def test_the_exit_finalizes_a_global_object(locks, servers, name, tmp_path, host, program):
    assert run_python(HOSTS[host] + START + PROGRAMS[program] + END, servers.uris, name, tmp_path / "report") == ("", "")
    assert (tmp_path / "report").read_text() == "total: 42"
    assert locks.inspect(name).holder is None


@pytest.mark.parametrize("program", [
    "locks.elect(name, on_elected=lambda term: (later.append(int), time.sleep(3600)))\nwhile not later: time.sleep(0.01)",
    "locks.acquire(name).get().release()\nif child := os.fork(): os._exit(os.waitpid(child, 0)[1])",
], ids=["leader that never returns", "forked child"])
def test_the_exit_flushes_a_file_although_the_frames_of_a_thread_are_left(servers, name, tmp_path, program):
    run_python(START + program + "\nreport = open(path, 'w'); report.write('total: 42')", servers.uris, name, tmp_path / "report")
    assert (tmp_path / "report").read_text() == "total: 42"


@pytest.mark.parametrize(("function", "released"), [
    ("on_term=lambda term, stop: leads.set() or stop.wait()", True), ("on_elected=lambda term: leads.set()", False),
])
def test_the_exit_releases_a_term_early_only_if_on_term_has_returned(servers, name, function, released):
    program = f"""
leads = threading.Event()
election = locks.elect(name, {function})
assert leads.wait(30)
def look():
    other, end = quorumlock.connect(uris), time.monotonic() + 30 * {released}
    while (holder := other.inspect(name).holder) and time.monotonic() < end:
        time.sleep(0.01)
    print(holder is None)
later.append(look)
"""
    assert run_python(START + program, servers.uris, name, "") == (f"{released}\n", "")


APPLICATION = """
import ctypes, linecache, sys, threading, time, types
at_shutdown, stopped = [], []
if announces:
    sys.modules["mod_wsgi"] = types.SimpleNamespace(subscribe_shutdown=at_shutdown.append)
import quorumlock
locks = quorumlock.connect(uris.replace("://", "://default:x@"), password_provider=lambda node: "any")
while not all(node.ready for node in locks.nodes()):
    time.sleep(0.01)
(mutex := locks.lock(name)).acquire()
leads = threading.Event()
locks.elect(name + " leader", on_term=lambda term, stop: stopped.append(leads.set() or stop.wait()))
assert leads.wait(30)
for each in at_shutdown:
    each("process_stopping", shutdown_reason="")
if announces:
    with locks.lock(name + " request"):  # A request that is still running.
        assert mutex.held() and stopped == [True] and len(sys._current_frames()) == 1
else:
    waits = lambda frame: linecache.getline(frame.f_code.co_filename, frame.f_lineno).strip() in ("epoll.poll()", "waiter.acquire()")
    while sum(not waits(frame) for frame in sys._current_frames().values()) > 1:
        time.sleep(0.01)

def function(name, result, *arguments):
    return ctypes.PYFUNCTYPE(result, *arguments)((name, ctypes.pythonapi))

address = ctypes.c_void_p
states = [function("PyInterpreterState_ThreadHead", address, address)(function("PyInterpreterState_Get", address)())]
while following := function("PyThreadState_Next", address, address)(states[-1]):
    states.append(following)
states.remove(function("PyThreadState_Get", address)())
for step in ("PyThreadState_Clear", "PyThreadState_Delete"):
    for each in states:
        function(step, None, address)(each)
"""


@pytest.mark.parametrize("announces", [True, False])
def test_a_host_may_delete_the_threads_of_a_subinterpreter_as_mod_wsgi_does(locks, servers, name, announces):
    host = """
        import _interpreters, sys
        application = _interpreters.create("legacy")
        failure = _interpreters.exec(application, sys.argv[1])
        assert failure is None, failure.errdisplay
        _interpreters.destroy(application)
    """
    run_python(host, f"uris, name, announces = {servers.uris, name, announces}" + APPLICATION)
    assert [locks.inspect(each).holder for each in (name, name + " leader")] == [None, None]
