#!/usr/bin/env python3
"""Checks the binaries in all packages of a directory, and prints the versions of the code that they contain.

usage: tools/cross/shipped.py [--portable] DIRECTORY

LLVM's tools read each binary's name, dependencies and exports. No binary may need libstdc++, or a newer libgcc than Debian 12 has.
--portable  also demands the pinned sources, and no dependency but the operating system. Debian packages are exempt.
"""

import dataclasses
import re
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1]))
from cache import ROOT, Failed, run
from debian import PINS
from toolchain import GLIBC, LLVM, OLDEST_MACOS

C_FUNCTIONS = re.findall(r"(?m)^\w.*?\b(ql_\w+)\(", (ROOT / "include/quorumlock/c.h").read_text())
FORMATS = {b"\x7fELF": "ELF", b"MZ\x90\x00": "PE", b"MZx\x00": "PE", b"\xcf\xfa\xed\xfe": "Mach-O"}
PACKAGES = {".deb": "deb", ".whl": "zip", ".nupkg": "zip", ".jar": "zip", ".tgz": "gztar", ".gz": "gztar"}
SYSTEM_LIBRARIES = {
    "ELF": r"lib(c|m|dl|pthread|rt)\.so(\.\d)?|ld-linux.*",
    "PE": r"(?i)(advapi32|api-ms-win-(core-synch-l1-2-0|crt-\w+-l1-1-0)|bcrypt|crypt32|dbghelp|iphlpapi|kernel32|ole32|shell32"
          r"|user32|userenv|ws2_32)\.dll",
    "Mach-O": r"/usr/lib/libSystem\.B\.dylib",
}
DEBIAN_GCC = 12
PINNED = {"OpenSSL": PINS["openssl"].version, "libuv": PINS["libuv1"].version, "hiredis": PINS["hiredis"].version}


def llvm(tool: str, *arguments: str | Path) -> str:
    return run(f"llvm-{tool}-{LLVM}" if shutil.which(f"llvm-{tool}-{LLVM}") else f"llvm-{tool}", *arguments)


@dataclasses.dataclass
class Binary:
    file: Path
    format: str
    headers: str = dataclasses.field(init=False)

    def __post_init__(self) -> None:
        self.headers = llvm("objdump", "--private-headers", self.file)

    def find(self, patterns: dict[str, str]) -> list[str]:
        return re.findall(patterns[self.format], self.headers, re.MULTILINE) if self.format in patterns else []

    @property
    def is_library(self) -> bool:
        return self.file.name not in ("quorumlock", "quorumlock.exe")

    @property
    def names(self) -> list[str]:
        """What a program that is linked with it asks for."""
        return self.find({"ELF": r"^ +SONAME +(.*)", "PE": r"^ DLL name: (.*)", "Mach-O": r"LC_ID_DYLIB\n.*\n +name (.*) \("})

    @property
    def needs(self) -> list[str]:
        return self.find({"ELF": r"^ +NEEDED +(.*)", "PE": r"DLL Name: (.*)", "Mach-O": r"LC_(?!ID)\w+_DYLIB\n.*\n +name (.*) \("})

    @property
    def search_paths(self) -> list[str]:
        return self.find({"ELF": r"^ +R(?:UN)?PATH +(.*)", "Mach-O": r"LC_RPATH\n.*\n +path (.*) \("})

    @property
    def exports(self) -> set[str]:
        if self.format == "ELF":
            return set(llvm("nm", "--dynamic", "--defined-only", "--just-symbol-name", self.file).split())
        if self.format == "PE":
            return set(re.findall(r"Name: (\S+)", llvm("readobj", "--coff-exports", self.file)))
        return set(re.findall(r"(?m)^0x\w+ +_(\S+)", llvm("objdump", "--macho", "--exports-trie", self.file)))


def name_faults(binary: Binary) -> Iterator[str]:
    file = binary.file
    allowed = {
        "ELF": [other.name for other in file.parent.iterdir() if other.resolve() == file.resolve()],
        "PE": [file.name, file.name.removeprefix("lib")],  # The NuGet package has quorumlock.dll under another name.
        "Mach-O": [f"@rpath/{file.stem}.dylib"],
    }[binary.format]
    yield from (f"calls itself {name}" for name in binary.names if name not in allowed)
    if not binary.names and file.suffix != ".node":  # Nothing is linked with an addon.
        yield "has no name of its own"


def export_faults(binary: Binary) -> Iterator[str]:
    name, exports = binary.file.name, binary.exports
    if name.endswith(".node"):
        needed, others = {"napi_register_module_v1"}, r"node_api_module_get_api_version_v1"
    elif "_jni." in name:
        needed, others = {"JNI_OnLoad"}, r"Java_\w+"
    else:
        needed, others = set(C_FUNCTIONS), ""
    if missing := sorted(needed - exports):
        yield f"does not export {', '.join(missing[:5])}"
    if extra := sorted(symbol for symbol in exports - needed if not re.fullmatch(others, symbol)):
        yield f"exports {len(extra)} foreign symbols, such as {', '.join(extra[:5])}"


def macos_faults(binary: Binary) -> Iterator[str]:
    if "LC_CODE_SIGNATURE" not in binary.headers:
        yield "is not signed, so macOS on arm64 does not load it"
    if f" minos {OLDEST_MACOS}\n" not in binary.headers:
        yield f"is not made for macOS {OLDEST_MACOS}"
    imports = re.findall(r"(?m) _?(\S+) \((?!from libSystem\))[^()]*\)$", llvm("nm", "--undefined-only", "-m", binary.file))
    if loose := [name for name in imports if not (binary.file.suffix == ".node" and name.startswith(("napi_", "node_api_")))]:
        yield f"expects {', '.join(loose[:5])} from its host"


def numbers(version: str) -> list[int]:
    return [int(part) for part in version.split(".")]


def faults(binary: Binary, place: str, portable: bool) -> Iterator[str]:
    """`place` has the name of the package, and the path in it."""
    is_arm = re.search(r"file format .*(aarch64|arm64)|\bARM64\b", binary.headers)
    if portable and bool(is_arm) != bool(re.search(r"aarch64|arm64", place)):
        yield "is for another processor"
    yield from (f"looks for libraries in {path}" for path in binary.search_paths if path != "$ORIGIN")
    allowed = SYSTEM_LIBRARIES[binary.format] if portable else r"(?!libstdc\+\+)[^/]+|/usr/lib/.*"
    yield from (f"needs {library}" for library in binary.needs if not re.fullmatch(allowed, library))
    yield from (f"needs the libgcc of gcc {gcc}" for gcc in re.findall(r"\bGCC_(\d+)", binary.headers) if int(gcc) > DEBIAN_GCC)
    newest = max(re.findall(r"GLIBC_([\d.]+)", binary.headers), key=numbers, default=GLIBC)
    if portable and numbers(newest) > numbers(GLIBC):
        yield f"needs glibc {newest}"
    if binary.is_library:
        yield from name_faults(binary)
        yield from export_faults(binary)
    if binary.format == "Mach-O":
        yield from macos_faults(binary)


def binaries(directory: Path) -> Iterator[Binary]:
    for file in sorted(directory.rglob("*")):
        if file.is_file() and not file.is_symlink() and not file.name.startswith("QuorumLock."):  # Those are managed code.
            with file.open("rb") as content:
                kind = FORMATS.get(content.read(4))
            if kind:
                yield Binary(file, kind)


def listed_versions(directory: Path) -> dict[str, str]:
    lists = "".join(file.read_text() for file in directory.rglob("licenses/CONTENTS"))
    return dict(re.findall(r"(?m)^(\S+) (\d\S*): ", lists))


def check(package: Path, portable: bool) -> tuple[list[str], str]:
    """Returns the faults, and what the package contains. That is empty if it has no binary."""
    is_debian = PACKAGES[package.suffix] == "deb"
    portable = portable and not is_debian
    with tempfile.TemporaryDirectory() as temporary:
        directory = Path(temporary)
        if is_debian:
            run("dpkg-deb", "-x", package, directory)
        else:
            shutil.unpack_archive(package, directory, PACKAGES[package.suffix])
        inside, versions, found = list(binaries(directory)), listed_versions(directory), []
        if not inside:
            return [], ""
        for binary in inside:
            place = f"{package.name}: {binary.file.relative_to(directory)}"
            found += [f"{place} {fault}" for fault in faults(binary, place, portable)]
            # OpenSSL's providers report this string. Only on Linux does the command contain the library.
            openssl = versions.get("OpenSSL", "").partition("-")[0]
            if openssl and (binary.is_library or binary.format == "ELF") and f"{openssl}\0".encode() not in binary.file.read_bytes():
                found.append(f"{place} does not contain OpenSSL {openssl}")
    if portable:
        found += [f"{package.name} has {name} {versions.get(name, 'of an unknown version')} instead of {pinned}"
                  for name, pinned in PINNED.items() if versions.get(name) != pinned]
    contents = [f"{name} {versions[name]}" for name in PINNED if name in versions]
    return found, ", ".join(contents) or "uses the system's OpenSSL and libuv"


def main(arguments: list[str]) -> int:
    portable = arguments[:1] == ["--portable"]
    if len(arguments) != 1 + portable or not Path(arguments[-1]).is_dir():
        print(__doc__, file=sys.stderr)
        return 64
    directory = Path(arguments[-1])
    packages = [*directory.glob("*[qQ]uorum[lL]ock*"), *directory.glob("npm/*"), *directory.glob("maven/**/*.jar")]
    checked = {file: check(file, portable) for file in sorted(packages) if file.suffix in PACKAGES}
    for file, (_, contents) in checked.items():
        if contents:
            print(f"{file.relative_to(directory)}: {contents}")
    if found := [fault for each, _ in checked.values() for fault in each]:
        raise Failed("\n".join(["don't publish these packages:", *found]))
    if not any(contents for _, contents in checked.values()):
        raise Failed(f"{directory} has no package with a binary")
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except Failed as why:
        sys.exit(f"tools/cross/shipped.py: {why}")
