"""Workloads that run `quorumlock bench` of one or two builds in turns, on five servers."""

import argparse
import dataclasses
import json
import statistics
import sys
from typing import Any

import tables
from measuring import MeasuredServers, measure

Runs = list[dict[str, Any]]  # One result for each round.


def cell(builds: list[Runs], key: str, unit: float) -> str:
    """The median of each build. For two builds, also the median of the ratios within each round."""
    medians = [statistics.median(each[key] for each in runs) / unit for runs in builds]
    text = " → ".join(f"{value:,.0f}" if value >= 10 else f"{round(value, 2):g}" for value in medians)
    ratios = [new[key] / old[key] for old, new in zip(builds[0], builds[-1], strict=False) if old[key]]
    return f"{text} (×{statistics.median(ratios):.2f})" if len(builds) > 1 and ratios else text


@dataclasses.dataclass
class InTurns:
    cases: dict[str, str]  #: Title -> arguments of `bench`.
    columns: dict[str, tuple[str, float]]  #: Title -> key in the JSON, and its unit.
    seconds: float
    rounds: int
    floor: bool = False  #: quorumlock_floor runs each case too, which adds the keys p50_ratio and rate_ratio.

    def once(self, servers: MeasuredServers, command: list[str], seconds: float) -> dict[str, Any]:
        result = measure([*command, "--json", "--nodes", servers.nodes, "--seconds", str(seconds)], seconds + 300)
        servers.delete_counters()
        if result["errors"]:
            print(f"{' '.join(command)}: {result['errors']} errors: {result['stderr']}", file=sys.stderr)
        return result

    def table(self, results: dict[str, list[Runs]], builds: slice) -> str:
        return tables.markdown(["", *self.columns], [
            [title, *(cell(runs[builds], *column) for column in self.columns.values())] for title, runs in results.items()])

    def __call__(self, name: str, options: argparse.Namespace) -> bool:
        directories = [options.against, options.bin] if options.against and not self.floor else [options.bin]
        builds = [[str(directory / "quorumlock"), "bench"] for directory in directories]
        results: dict[str, list[Runs]] = {title: [[] for _ in builds] for title in self.cases}
        keys = ["errors", *(key for key, _ in self.columns.values())]
        with MeasuredServers(5) as servers:
            for number in range(options.rounds or self.rounds):
                order = -1 if number % 2 else 1  # So a slow minute hits all alike.
                for title, words in self.cases.items():
                    turns = [build + words.split() for build in builds]
                    if self.floor:
                        turns.append([str(options.bin / "quorumlock_floor"), *words.replace("--threads", "--workers").split()])
                    found = [self.once(servers, turn, options.seconds or self.seconds) for turn in turns[::order]][::order]
                    if self.floor:
                        ours, floor = found
                        ours.update(p50_ratio=ours["p50_us"] / floor["p50_us"], rate_ratio=ours["throughput"] / floor["throughput"])
                    for runs, result in zip(results[title], found, strict=False):
                        runs.append({key: result[key] for key in keys})
        print(self.table(results, slice(None)))
        tables.save(options.save, f"{name}.md", self.table(results, slice(-1, None)))
        tables.save(options.save, f"{name}.json", json.dumps(results))
        return not any(each["errors"] or each.get("lost") for case in results.values() for runs in case for each in runs)
