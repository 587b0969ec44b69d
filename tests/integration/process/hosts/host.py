"""host.py STOP WAY: holds a lock in this way until SIGTERM. For test_shutdown.py, which fills in the recipes."""

import asyncio
import atexit
import contextlib
import os
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

STOP, WAY = sys.argv[1:]
if STOP == "exits":
    atexit.register(time.sleep, 0.6)  # It runs after the package's own exit function.

import quorumlock  # noqa: E402

locks = quorumlock.connect()


def work(*_):
    left = 40
    while left > 0 or STOP == "exits":
        print(time.time(), flush=True)
        time.sleep(0.02)
        left -= os.path.exists("signalled")
    print("done", flush=True)


def within(manager):
    with manager:
        work()


def handle():
    lock = locks.acquire("r", wait=None).get()
    work()
    lock.release()


async def task():
    async with locks.acquire("r", wait=None):
        await asyncio.to_thread(work)


def polling_leader():
    with locks.elect("r") as election:
        while election.wait_elected():
            work()


def hold():
    print("ready", flush=True)
    {
        "block": lambda: within(locks.acquire("r", wait=None)),
        "handle": handle,
        "several": lambda: within(locks.acquire(["r", "s"], wait=None)),
        "slot": lambda: within(locks.acquire("r", slots=1, wait=None)),
        "adopted": lambda: within(locks.adopt(locks.acquire("r", wait=None).get().hand_over())),
        "mutex": lambda: within(locks.rlock("r")),
        "decorator": lambda: locks.locked("r", wait=None)(work)(),
        "task": lambda: asyncio.run(task()),
        "job": lambda: locks.once("r", 60, work, again=True),
        "futures": lambda: locks.once("r", 60, lambda: ThreadPoolExecutor().submit(work), again=True),
        "leader": lambda: (locks.elect("r", on_term=work), locks.wait_closed()),
        "polling": polling_leader,
    }[WAY]()


def process_order():
    """Takes its second lock after the signal."""
    os.write(1, b"charged\n")
    while not os.path.exists("signalled"):
        time.sleep(0.02)
    with locks.acquire("stock", wait=60):
        os.write(1, b"shipped\n")


def handle_request(order: int):
    with locks.acquire(f"orders:{order}", wait=60):
        process_order()


def recipe():
    """RECIPE"""


@contextlib.asynccontextmanager
async def lifespan(app):
    if WAY != "orders":
        app.state.work = asyncio.create_task(asyncio.to_thread(hold))
    yield
    """FASTAPI"""


if STOP == "recipe":
    recipe()
elif STOP == "shutdown":
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=locks.shutdown).start())
    with contextlib.suppress(quorumlock.Closed):
        hold()
elif STOP == "fastapi":
    import fastapi
    import uvicorn

    app = fastapi.FastAPI(lifespan=lifespan)
    app.get("/{order}")(handle_request)
    uvicorn.run(app, host="127.0.0.1", port=int(os.environ.get("HTTP_PORT", "0")), log_level="warning")
elif STOP == "sys.exit":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    hold()
else:
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    threading.Thread(target=hold, daemon=STOP == "exits").start()
    stopping.wait()
    if STOP == "close":
        locks.close()
