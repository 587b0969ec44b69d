"""What `peers` has measured: figures and tables."""

import collections
import math
import statistics

import tables


def summary(processes, workload, client_cpu, server_cpu):
    """The figures of one turn, from what each process has printed. Times are in microseconds."""
    end = workload.seconds * 1e6
    durations, errors, longest, counts = [], [], 0, []
    for lines in processes:
        last = [0] * workload.workers
        count = [0] * workload.workers
        holds = []
        for kind, *values in lines:
            if kind == "error":
                errors.append(values[0].strip())
                continue
            worker, wanted, held, left, ended = map(int, values)
            holds.append((held, left))
            last[worker] = ended
            longest = max(longest, ended - wanted)
            if ended <= end:
                durations.append(ended - wanted - (left - held if workload.pause_ms else 0))
                count[worker] += 1
        longest = max([longest] + [end - ended for ended in last])  # may still wait at the end
        counts += count
        holds.sort()
        if workload.hold_ms and any(left > held for (_, left), (held, _) in zip(holds, holds[1:])):
            errors.append("two held the lock at once")
    durations.sort()
    found = len(durations)
    if not found:
        nothing = dict.fromkeys(("p50", "p99", "client_cpu", "server_cpu"), math.inf)
        return dict(nothing, rate=0, longest=longest, unluckiest=0, luckiest=0, errors=errors)
    return {
        "rate": found / workload.seconds,
        "p50": durations[found // 2],
        "p99": durations[found * 99 // 100],
        "longest": longest,
        "unluckiest": min(counts) * len(counts) / found,
        "luckiest": max(counts) * len(counts) / found,
        "client_cpu": client_cpu / found * 1e6,
        "server_cpu": server_cpu / found * 1e6,
        "errors": errors,
        "locks": sum(line[0] == "lock" for lines in processes for line in lines),
        "durations": durations if workload.pause_ms else [],
    }


def pool(turns):
    """A turn with pauses has too few locks for a p99, so each gets that of all turns together."""
    durations = sorted(time for turn in turns for time in turn.pop("durations", []))
    for turn in turns if durations else []:
        turn["p99"] = durations[len(durations) * 99 // 100]


def round_trips(processes, counted):
    """The figures of a turn with one worker, in which the proxy has counted so many round trips."""
    acquires = sorted(int(line[3]) - int(line[2]) for lines in processes for line in lines if line[0] == "lock")
    if not acquires:
        return {}
    return {"acquire": acquires[len(acquires) // 2], "round_trips": counted / len(acquires)}


# Name -> whether more is better, and the columns: title, workload, metric, and its unit. Rows are in
# the order of the first column.
TABLES = {
    "work": (False, [("p50, µs", "work", "p50", 1), ("p99, µs", "work", "p99", 1)]),
    "single-work": (False, [("p50, µs", "single-work", "p50", 1), ("p99, µs", "single-work", "p99", 1)]),
    "one": (False, [("five servers, p50, µs", "one", "p50", 1), ("p99, µs", "one", "p99", 1)]),
    "many": (True, [("five servers, locks/s", "many", "rate", 1), ("client CPU, µs", "many", "client_cpu", 1),
                    ("servers' CPU, µs", "many", "server_cpu", 1)]),
    "reused": (False, [("µs to acquire and release", "reused", "p50", 1), ("99 % take less than", "reused", "p99", 1),
                       ("32 workers, locks/s", "reused-many", "rate", 1)]),
    "delay": (False, [("µs to acquire", "delay", "acquire", 1), ("with the release", "delay", "p50", 1),
                      ("round trips for both", "delay", "round_trips", 1)]),
    "single": (False, [("one server, p50, µs", "single", "p50", 1), ("p99, µs", "single", "p99", 1),
                       ("32 workers, locks/s", "single-many", "rate", 1)]),
    "contended": (True, [("locks/s", "contended", "rate", 1), ("longest wait, ms", "contended", "longest", 1000),
                         ("unluckiest worker, % of a fair share", "contended", "unluckiest", 0.01),
                         ("luckiest, %", "contended", "luckiest", 0.01)]),
    "frozen": (False, [("ms to acquire and release", "frozen", "p50", 1000),
                       ("longest, ms", "frozen", "longest", 1000)]),
}
FLOOR = "the floor (a raw client)"
OURS = "quorumlock"
OTHER_BUILD = "quorumlock (C++, other build)"
PLAIN = "hiredis (C++, blocking)"
# Our own clients for comparison, which are not libraries: the name in --peer and the JSON -> what readers see.
BASELINES = {PLAIN: "our minimal hiredis client (C++, one server after another)", FLOOR: "the floor (our raw client)"}


def label(name: str) -> str:
    return BASELINES.get(name, name)


def is_other_library(name: str) -> bool:
    return OURS not in name and name not in BASELINES


def number(value):
    if value == math.inf:
        return "none"
    if 98 < value < 100:  # A share of 98.6 % must not look like 99.
        return "%.1f" % value
    return "%.1f" % value if value < 10 and value != int(value) else "{:,.0f}".format(value)


def rows(results, table):
    """The libraries, best first, each with the values of all rounds for each column."""
    more, columns = TABLES[table]
    found = [(name, [sorted(turn[metric] / unit for turn in results.get((workload, name), []) if metric in turn)
                     for _, workload, metric, unit in columns])
             for name in dict.fromkeys(name for _, name in results)]
    found = [(name, cells) for name, cells in found if cells[0]]
    return sorted(found, key=lambda row: statistics.median(row[1][0]) * (-1 if more else 1))


def markdown(results, table):
    first, *others = [title for title, *_ in TABLES[table][1]]
    lines = []
    for name, cells in rows(results, table):
        median, *medians = [number(statistics.median(values)) if values else "" for values in cells]
        spread = "%s to %s" % (number(cells[0][0]), number(cells[0][-1]))
        lines.append(["**%s**" % name if OURS in name else label(name), median, spread, *medians])
    head = ["", first, "all %d rounds" % len(cells[0]), *others]
    return "\n".join([tables.markdown(head, lines)] + failures(results, TABLES[table][1][0][1]))


def failures(results, workload):
    """A list of the libraries whose tries failed, with the most frequent error of each."""
    lines = []
    for (measured, name), turns in results.items():
        errors = collections.Counter(error for turn in turns for error in turn["errors"])
        if measured == workload and errors:
            lines.append("- %s: %d tries failed, most of them with `%s`" % (
                label(name), sum(errors.values()), errors.most_common(1)[0][0]))
    return [""] + sorted(lines) if lines else []
