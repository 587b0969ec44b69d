"""The examples of the guides, one function a page. Run one with: python3 guides.py waiting"""

import sys
import threading
import time

import quorumlock

locks = quorumlock.connect()  # the servers in QUORUMLOCK_NODES


def waiting() -> None:
    # --8<-- [start:waiting]
    try:
        with locks.acquire("printer", wait=10):
            print("printing")
    except quorumlock.Contended:
        print("somebody else is printing: try again later")
    # --8<-- [end:waiting]


def quick_release() -> None:
    with locks.acquire("printer", wait=10) as lock:
        print("printing")
        lock.release(wait=False)


def leader() -> None:
    # --8<-- [start:leader]
    def lead(term: int, stop: threading.Event) -> None:
        while not stop.is_set():
            schedule_next_job(term)

    with locks.elect("scheduler", on_term=lead):
        wait_for_shutdown()  # Then the end of the block resigns.
    # --8<-- [end:leader]


def semaphores() -> None:
    # --8<-- [start:semaphores]
    with locks.acquire("crawler", slots=5, wait=3600) as lock:
        crawl(lock.slot)  # 0 to 4
    # --8<-- [end:semaphores]


def read_write() -> None:
    # --8<-- [start:read-write]
    with locks.acquire("prices", wait=60, shared=True):
        read_prices()
    # --8<-- [end:read-write]


def run_once() -> None:
    # --8<-- [start:run-once]
    run = locks.once("nightly:stock", 24 * 3600, lambda: print("writing the report"))
    if not run.ran:
        print("already done by", run.by)
    # --8<-- [end:run-once]


def several() -> None:
    # --8<-- [start:several]
    with locks.acquire(["account:7", "account:42"], wait=5):
        move_money(7, 42, 100)
    # --8<-- [end:several]


def hand_over() -> None:
    # --8<-- [start:hand-over]
    # In the sender. Put `text` into your queue, for example with Celery's encode.delay(text).
    with locks.acquire("video:7", ttl=60) as lock:
        text = lock.hand_over()

    # In the receiver:
    with locks.adopt(text) as adopted:
        write_video(adopted.fence)
    # --8<-- [end:hand-over]


def long_jobs() -> None:
    # --8<-- [start:long-jobs]
    with locks.acquire("import", ttl=30) as lock:
        for part in range(1, 11):
            if not lock.held():
                break  # The end of the block raises LockLost.
            print("importing part", part)
    # --8<-- [end:long-jobs]


def database_row() -> None:
    # --8<-- [start:database-row]
    with locks.acquire("accounts:7", wait=5) as lock:
        rows = update_balance(7, 100, lock.fence)  # the UPDATE above
        if rows == 0:
            print("refused: a later holder has written")
    # --8<-- [end:database-row]


def labels() -> None:
    # --8<-- [start:labels]
    with locks.acquire("orders:42", label="Ann"):
        # In any process:
        if editor := locks.inspect("orders:42").label:
            print(editor, "is editing order 42")
    # --8<-- [end:labels]


# These stand for your own work.


def crawl(account: object) -> None:
    print("crawling with account", account)


def read_prices() -> None:
    print("reading the prices")


def move_money(source: int, target: int, amount: int) -> None:
    print("moving", amount, "from", source, "to", target)


def write_video(fence: int) -> None:
    print("encoding with token", fence)


def update_balance(account: int, balance: int, fence: int) -> int:
    print("account", account, "has", balance, "with token", fence)
    return 1


scheduled = threading.Event()


def schedule_next_job(term: int) -> None:
    if not scheduled.is_set():
        print("scheduling in term", term)
        scheduled.set()
    time.sleep(0.01)


def wait_for_shutdown() -> None:
    scheduled.wait()


PAGES = {page.__name__.replace("_", "-"): page
         for page in (waiting, quick_release, leader, semaphores, read_write, run_once, several, hand_over, long_jobs, database_row,
                      labels)}
if len(sys.argv) != 2 or sys.argv[1] not in PAGES:
    sys.exit("usage: guides.py PAGE")
PAGES[sys.argv[1]]()
