"""A Celery task that receives a lock. As a program, it sends one."""

import os
import time

import celery

import quorumlock

broker = f"redis+socket://{os.environ['BROKER']}"
app = celery.Celery("tasks", broker=broker, backend=broker)
locks = quorumlock.connect()


@app.task(name="encode")
def encode(handover):
    with locks.adopt(handover, ttl=1) as lock:
        time.sleep(1.5)  # Longer than the TTL.
        return [lock.held(), lock.fence]


if __name__ == "__main__":
    with locks.acquire("video:7", ttl=60) as sent:
        result = encode.delay(sent.hand_over())
    assert result.get(timeout=60) == [True, sent.fence]
    assert locks.inspect("video:7").holder is None
