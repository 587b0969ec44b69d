#!/usr/bin/env python3
"""Prints a Markdown file of the project with links that work outside the repository, such as on a registry's page.

usage: bindings/package/readme.py FILE

PROJECT_URL is the repository's address on GitHub. Links then lead to its files at this version's tag.
Without it, each link becomes text that names the file.
"""

from __future__ import annotations

import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Code comes first, because `handlers[0](lock)` looks like a link.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|(?P<image>!?)\[(?P<text>(?:`[^`]*`|[^][`])*)\]\((?P<target>[^)\s:]+)\)", re.DOTALL)


def with_portable_links(file: Path, address: str) -> str:
    version = re.findall(r'VERSION_STRING "(.*)"', (ROOT / "include/quorumlock/version.h").read_text())[0]

    def portable(found: re.Match[str]) -> str:
        if not found["target"]:
            return found[0]
        name, mark, section = found["target"].partition("#")
        path = (file.parent / (name or file.name)).resolve().relative_to(ROOT).as_posix()
        if not address:
            return f"{found['text']} (`{path}` in the sources)" if name else found["text"]
        view = "raw" if found["image"] else "blob"
        return f"{found['image']}[{found['text']}]({address}/{view}/v{version}/{path}{mark}{section})"

    return CODE_OR_LINK.sub(portable, file.read_text(encoding="utf-8"))


def main() -> None:
    if len(sys.argv) != 2 or not Path(sys.argv[1]).is_file():
        sys.exit(__doc__)
    address = os.environ.get("PROJECT_URL", "")
    if address and not re.fullmatch(r"https://[\w.-]+(:\d+)?(/[\w.-]+)+(?<!\.git)", address):
        sys.exit("PROJECT_URL must have the form https://HOST/OWNER/REPOSITORY, without a password, .git or a final slash")
    sys.stdout.buffer.write(with_portable_links(Path(sys.argv[1]), address).encode())


if __name__ == "__main__":
    main()
