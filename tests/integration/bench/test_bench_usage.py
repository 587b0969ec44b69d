"""An invalid option ends `quorumlock bench` with one error, in every mode."""

import json
import subprocess

import pytest
from project import COMMAND

MODES = ["", "--workers 2", "--rate 10", "--rate 10..20", "--pause 1ms", "--hold 2", "--hold 2 --renew", "--contended",
         "--contended --processes 3", "--readers 2", "--slots 2"]


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize(("wrong", "named"), [("--prefix {app}:", "prefix"), ("--retry-delay 1s", "retry_delay"),
                                              ("--ttl 1s --min-validity 2s", "--min-validity")])
def test_an_invalid_option_exits_with_64(mode, wrong, named):
    ended = subprocess.run([COMMAND, "bench", "--json", "--nodes", "memory:", *mode.split(), *wrong.split()],
                           capture_output=True, text=True, check=False, timeout=60)
    assert (ended.returncode, ended.stdout) == (64, "")
    error = json.loads(ended.stderr)
    assert (error["error"], error["exit_code"], named in error["message"]) == ("invalid_argument", 64, True)
