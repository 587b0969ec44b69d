"""Computes the figures of a run from the events of its contenders. Times are in seconds."""

import collections
import dataclasses
import itertools
import math
import re
import statistics

HEAD_START = 0.010  # Calls that are closer together have no order.


@dataclasses.dataclass
class Call:
    worker: str
    called: float
    granted: float = math.inf
    left: float = math.inf


class History:
    """What happened until `end`. A worker that calls again after an error still waits since its first call."""

    def __init__(self, events: str, end: float) -> None:
        self.end = end
        self.calls: list[Call] = []
        self.errors: list[str] = []
        current: dict[str, Call] = {}
        for worker, nanoseconds, event in re.findall(r"(?m)^(\S+) (\d+) (.*)\n", events):
            now = int(nanoseconds) / 1e9
            if now > end:
                continue
            if event == "called" and worker not in current:
                current[worker] = Call(worker, now)
                self.calls.append(current[worker])
            elif event == "granted":
                current[worker].granted = now
            elif event == "left":
                current.pop(worker).left = now
            elif event.startswith("error "):
                self.errors.append(event.removeprefix("error "))
        self.calls.sort(key=lambda call: call.granted)
        self.grants = [call for call in self.calls if call.granted <= end]

    def most_holders(self) -> int:
        steps = sorted(step for call in self.grants for step in ((call.granted, 1), (call.left, -1)))
        return max(itertools.accumulate(change for _, change in steps), default=0)

    def longest_idle(self, start: float) -> float:
        """Of an exclusive lock."""
        following = [*(call.granted for call in self.grants[1:]), self.end]
        return max([0, *(then - max(call.left, start) for call, then in zip(self.grants, following, strict=False))])

    def passing(self, start: float) -> int:
        """The number of grants that pass an earlier caller."""
        count, earliest = 0, math.inf
        for call in reversed(self.calls):
            count += start <= call.granted <= self.end and earliest < call.called - HEAD_START
            earliest = min(earliest, call.called)
        return count

    def figures(self, start: float) -> dict[str, float]:
        """A wait that has not ended counts for the longest, but not for the mean."""
        grants = [call for call in self.grants if call.granted >= start]
        found = {"grants": len(grants), "rate": len(grants) / (self.end - start), "idle_ms": 1000 * self.longest_idle(start)}
        if grants:
            mean = statistics.fmean(call.granted - call.called for call in grants)
            longest = max(min(call.granted, self.end) - call.called for call in self.calls if call.granted >= start)
            shares, workers = collections.Counter(call.worker for call in grants), {call.worker for call in self.calls}
            found.update(passing=100 * self.passing(start) / len(grants), mean_ms=1000 * mean, spread=longest / mean,
                         share=min(shares[worker] for worker in workers) * len(workers) / len(grants))
        return found
