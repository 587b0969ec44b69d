"""Programs that measure themselves, and take turns with the drivers of `peers`."""

import re
import shlex
from typing import Any

from measuring import RunFailed, measure

# Name -> its command, in the directory of quorumlock's programs. Both know --reuse-names.
BUILT_IN = {
    "quorumlock (C++, callbacks)": "quorumlock bench",
    "the floor (a raw client)": "quorumlock_floor",
}
ARGUMENTS = "--nodes {nodes} --workers {workers} --seconds {seconds} --json"


class Program:
    """Is started for each turn, and prints a JSON object with throughput, p50_us and p99_us."""

    def __init__(self, command: str, servers: Any) -> None:
        self.words = shlex.split(command)
        self.servers = servers

    def run(self, workload: Any) -> dict[str, Any]:
        values = {"nodes": ",".join(self.servers.uris()), "workers": workload.workers, "seconds": workload.seconds}
        words = [re.sub(r"{(nodes|workers|seconds)}", lambda found: str(values[str(found[1])]), word) for word in self.words]
        if workload.pause_ms:
            words += ["--pause", f"{workload.pause_ms}ms", "--warmup", "5"]
        result = measure(words + (["--reuse-names"] if workload.reuse else []), limit=60)
        try:
            tail = {} if workload.pause_ms else {"p99": result["p99_us"]}  # One turn has too few locks for it.
            return {"rate": result["throughput"], "p50": result["p50_us"], **tail,
                    "errors": [result["stderr"].partition("\n")[0]] * result.get("errors", 0)}
        except KeyError as missing:
            raise RunFailed(f"{words[0]}: its JSON has no {missing}") from None

    def close(self) -> None:
        """Nothing runs between the turns."""
