"""`doctor` advises a rolling restart only where another node keeps the records of jobs meanwhile."""

import json
import subprocess

import pytest
from project import COMMAND, output_of
from redis_servers import Servers

pytestmark = pytest.mark.ci


@pytest.mark.parametrize("count", [1, 3])
def test_only_several_nodes_are_restarted_in_turn(count: int) -> None:
    with Servers(count, "--save", "") as servers:
        command = [COMMAND, "--nodes", servers.nodes, "--connect-timeout", "20s", "--node-timeout", "10s"]
        output_of(*command, "run", "nightly", "--once-per", "24h", "--", "true")
        report = subprocess.run([*command, "doctor", "--json"], capture_output=True, text=True, check=False, timeout=120).stdout
        [advice] = [each["advice"] for each in json.loads(report)["findings"] if each["check"] == "records"]
        assert "appendonly" in advice and ("one server at a time" in advice) == (count > 1)
