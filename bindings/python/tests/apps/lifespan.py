"""The README's FastAPI application, whose leader reports its work."""

import asyncio
import pathlib
import re

import quorumlock


async def schedule_next_job(term):
    print("leading", term, flush=True)
    try:
        await asyncio.sleep(3600)
    finally:
        await asyncio.sleep(0.2)
        print("stopped", term, flush=True)


readme = (pathlib.Path(__file__).parents[2] / "README.md").read_text("utf-8")
names = {"quorumlock": quorumlock, "schedule_next_job": schedule_next_job}
exec(re.search(r"```python\n([^`]*FastAPI\(.*?)```", readme, re.DOTALL)[1], names)
app = names["app"]
