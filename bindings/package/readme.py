#!/usr/bin/env python3
"""Prints a Markdown file of the project with links that work outside the repository, such as on a registry's page.

usage: bindings/package/readme.py FILE

PROJECT_URL is the repository's address on GitHub. Links then lead to its files at this version's tag, and a
package's README says how to install it by name.
Without it, each link becomes text that names the file.
"""

import os
import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Code comes first, because `handlers[0](lock)` looks like a link.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|(?P<image>!?)\[(?P<text>(?:`[^`]*`|[^][`])*)\]\((?P<target>[^)\s:]+)\)", re.DOTALL)
FROM_A_CLONE = r"\n```sh\n\w+ install git\+file:.*\n```\n\n(?:.+\n)+"
# For each README: the place of its instructions, the command, and what follows it.
BY_NAME = {
    "python": (FROM_A_CLONE, "pip install quorumlock", "You need Python 3.15 or later. On Linux, this also installs the `quorumlock` command.\n"),
    "node": (FROM_A_CLONE, "npm install quorumlock", ""),
    "dotnet": (r"(?=\n```csharp)", "dotnet add package QuorumLock", ""),
}
# A release cannot know its registries, because the owner may publish its files later.
CAUTION = ("If you got this package as a file instead of from a registry, [install that file](../../docs/start/install.md#as-packages).\n"
           "[Platforms](../../docs/start/install.md#platforms) says where it runs.\n")


def as_published(file: Path) -> str:
    text = file.read_text(encoding="utf-8")
    for language, (place, command, note) in BY_NAME.items():
        if file.resolve() == ROOT / "bindings" / language / "README.md":
            text, count = re.subn(place, f"\n```sh\n{command}\n```\n\n{note}{CAUTION}", text, count=1)
            if not count:
                sys.exit(f"{file} has no place for `{command}`: update BY_NAME in {__file__}")
    return text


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

    return CODE_OR_LINK.sub(portable, as_published(file) if address else file.read_text(encoding="utf-8"))


def main() -> None:
    if len(sys.argv) != 2 or not Path(sys.argv[1]).is_file():
        sys.exit(__doc__)
    address = os.environ.get("PROJECT_URL", "")
    if address and not re.fullmatch(r"https://[\w.-]+(:\d+)?(/[\w.-]+)+(?<!\.git)", address):
        sys.exit("PROJECT_URL must have the form https://HOST/OWNER/REPOSITORY, without a password, .git or a final slash")
    sys.stdout.buffer.write(with_portable_links(Path(sys.argv[1]), address).encode())


if __name__ == "__main__":
    main()
