"""Runs `quorumlock bench` while something happens to its servers."""

import asyncio
import contextlib
import json
import re
import socket
import subprocess
import threading
import time

from project import COMMAND
from redis_servers import HOST, free_port


def wait_for_acquires(server, processes):
    """A process that finds no quorum at its start gives up, so a fault must wait until each one acquires."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(60)
        connection.connect(server.socket)
        connection.sendall(b"MONITOR\r\n")
        clients = set()
        with connection.makefile("rb") as lines:
            while len(clients) < processes:
                assert (line := lines.readline()), "the server has closed the connection"
                clients.update(re.findall(rb' (\S+:\d+)\] "(?:SET|EVAL|EVALSHA)" .*bench:', line, re.IGNORECASE))


def bench_during(servers, options, fault, watched=None):
    """Calls `fault` with the process, and then ends the run. So no fault misses a run on a slow machine.

    The run has begun when the `watched` server, or else the first, gets an acquire.
    """
    with subprocess.Popen([COMMAND, "bench", "--nodes", servers.nodes, "--warmup", "0", "--seconds", "600", "--connect-timeout", "20s",
                           "--json", *options], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as bench:
        try:
            wait_for_acquires(watched or servers[0], 1)
            time.sleep(0.5)
            fault(bench)
            time.sleep(0.5)
        finally:
            bench.terminate()
        return json.loads(bench.communicate(timeout=100)[0])


@contextlib.contextmanager
def distant(server, round_trip):
    """Yields the URI of a proxy that adds these seconds to each round trip."""
    loop = asyncio.new_event_loop()
    writers = []

    async def forward(reader, writer):
        writers.append(writer)
        with contextlib.suppress(OSError):
            while data := await reader.read(65536):
                loop.call_later(round_trip / 2, writer.write, data)
        loop.call_later(round_trip / 2, writer.close)

    async def serve(reader, writer):
        upstream = await asyncio.open_connection(HOST, server.port)
        await asyncio.gather(forward(reader, upstream[1]), forward(upstream[0], writer))

    async def close():
        listener.close()
        for writer in writers:
            writer.close()
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})

    port = free_port()
    listener = loop.run_until_complete(asyncio.start_server(serve, HOST, port))
    thread = threading.Thread(target=loop.run_forever, daemon=True)
    thread.start()
    try:
        yield f"redis://{HOST}:{port}"
    finally:
        asyncio.run_coroutine_threadsafe(close(), loop).result(60)
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()
