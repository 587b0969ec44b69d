"""Another server takes a primary's address or its role. Rules N15 and F11."""
import subprocess

import pytest

from project import BIN, COMMAND, output_of, until
from redis_servers import Server

MEMBER = ("--cluster-enabled", "yes")


def test_a_waiter_takes_no_lock_from_another_cluster_at_a_learned_address():
    with Server(*MEMBER) as seed, Server(*MEMBER) as owner:
        owner.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        seed.command("CLUSTER", "MEET", owner.host, owner.port)
        until(lambda: all("cluster_state:ok" in each.command("CLUSTER", "INFO") for each in (seed, owner)))
        acquire = [COMMAND, "acquire", "job", "--ttl", "1m", "--wait", "5m", "--nodes", f"redis+cluster://{seed.host}:{seed.port}"]
        output_of(*acquire)
        waiter = subprocess.Popen(acquire)
        try:
            until(lambda: owner.command("PUBSUB", "CHANNELS"))
            seed.kill()  # It would notice the stranger, and drop the address.
            owner.kill()
            with Server(*MEMBER, port=owner.port) as stranger:
                stranger.command("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
                until(lambda: "cluster_state:ok" in stranger.command("CLUSTER", "INFO"))
                stranger.command("CONFIG", "RESETSTAT")

                def questions():
                    stats = stranger.command("INFO", "commandstats")
                    return int(stats.partition("cluster|slots:calls=")[2].partition(",")[0] or 0)

                until(lambda: waiter.poll() is not None or questions() >= 10)
                assert stranger.command("DBSIZE") == 0
        finally:
            waiter.kill()
            waiter.wait()


@pytest.mark.parametrize("has_counter", [False, True])
def test_fencing_tokens_grow_after_the_promotion_of_a_replica_whose_clock_is_behind(monkeypatch, has_counter):
    def fence(server):
        # A quarantine would outlast the lag of the clock, and so hide it.
        return int(output_of(COMMAND, "run", "row", "--wait", "1m", "--nodes", server.uri, "--restart-guard", "off",
                             "--", "printenv", "QUORUMLOCK_FENCE"))

    with monkeypatch.context() as patch:
        patch.setenv("LD_LIBRARY_PATH", str(BIN))  # LD_PRELOAD cannot hold a path with a space.
        patch.setenv("LD_PRELOAD", "libclock_shift.so")
        patch.setenv("CLOCK_SHIFT_S", "-8")
        replica = Server()
    with replica, Server("--repl-diskless-sync-delay", "0") as primary:
        if has_counter:
            fence(primary)
        replica.command("REPLICAOF", primary.host, primary.port)
        until(lambda: "master_link_status:up" in replica.command("INFO", "replication"))
        replica.command("REPLICAOF", "NO", "ONE")
        fences = [fence(server) for server in (primary, primary, replica, replica)]
        assert fences == sorted(set(fences))
