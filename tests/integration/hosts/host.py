"""host.py WAY: works under a lock until SIGTERM. For test_shutdown.py."""

import atexit
import contextlib
import runpy
import signal
import sys
import threading
import time

if sys.argv[1] == "daemon":
    atexit.register(time.sleep, 1)  # It runs after the package's own exit function.

import quorumlock

locks = quorumlock.connect()


def work():
    for _ in range(100):
        print(time.time(), flush=True)
        time.sleep(0.02)


def job(forever=False):
    with contextlib.suppress(quorumlock.Closed), locks.acquire("import", wait=None):
        work()
        while forever:
            work()


def serve():
    """A request's background task outlasts the server's patience."""
    import urllib.request

    import fastapi
    import uvicorn

    @contextlib.asynccontextmanager
    async def lifespan(_):
        yield
        await locks.aclose()
        await locks.await_closed()

    app = fastapi.FastAPI(lifespan=lifespan)

    @app.get("/")
    def begin(tasks: fastapi.BackgroundTasks):
        tasks.add_task(job)

    server = uvicorn.Server(uvicorn.Config(app, host="127.0.0.1", port=0, timeout_graceful_shutdown=0.1, log_level="critical"))

    def request():
        while not server.started:
            time.sleep(0.01)
        port = server.servers[0].sockets[0].getsockname()[1]
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/").close()

    threading.Thread(target=request).start()
    server.run()


if __name__ == "__main__":
    if sys.argv[1] == "recipe":
        runpy.run_module("recipe")
    elif sys.argv[1] == "fastapi":
        serve()
    else:
        stopping, is_daemon = threading.Event(), sys.argv[1] == "daemon"
        signal.signal(signal.SIGTERM, lambda *_: stopping.set())
        threading.Thread(target=job, args=(is_daemon,), daemon=is_daemon).start()
        stopping.wait()
        if not is_daemon:
            locks.close()
