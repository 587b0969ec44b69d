"""Counts what Redis servers are asked to do."""

import re
import socket
import time
from concurrent.futures import ThreadPoolExecutor

from redis_servers import Server


def commands(server: Server) -> int:
    """Since its start, with the commands inside scripts."""
    return int(re.findall(r"total_commands_processed:(\d+)", server.command("INFO", "stats"))[0])


def requests(server: Server, seconds: float) -> int:
    """What clients send over TCP from now on. MONITOR slows the server down."""
    count, rest, end = 0, b"", time.monotonic() + seconds
    with socket.socket(socket.AF_UNIX) as monitor:
        monitor.connect(server.socket)
        monitor.sendall(b"MONITOR\r\n")
        while True:
            time.sleep(0.005)  # Few large reads cost less.
            last = time.monotonic() >= end
            while True:
                try:
                    data = monitor.recv(1 << 20, socket.MSG_DONTWAIT)
                except BlockingIOError:
                    break
                if not data:
                    raise ConnectionError(f"{server.uri} closed the connection of MONITOR")
                lines, _, rest = (rest + data).rpartition(b"\n")
                count += lines.count(f" [0 {server.host}:".encode())
            if last:
                return count


def busiest(servers: list[Server], seconds: float, with_requests: bool) -> dict[str, int]:
    """Returns after `seconds`, with the largest count of any server."""
    before, found = [commands(server) for server in servers], {}
    if with_requests:
        with ThreadPoolExecutor(len(servers)) as pool:
            found["requests"] = max(pool.map(lambda server: requests(server, seconds), servers))
    else:
        time.sleep(seconds)
    if servers:
        own = 2 if with_requests else 1
        found["commands"] = max(commands(server) - count - own for server, count in zip(servers, before, strict=False))
    return found
