"""A client that outlives its test does not reach the servers of the next tests."""

import sys

from project import ROOT, output_of


def test_a_launcher_gets_no_port_of_one_that_has_just_exited():
    program = "from redis_servers import free_port; print(*(free_port() for _ in range(100)))"
    ports = [port for _ in range(5) for port in output_of(sys.executable, "-c", program, cwd=ROOT / "tests/support").split()]
    assert len(set(ports)) == 500
