"""Makes the two NuGet packages."""

import platform
import shutil
import tempfile
from pathlib import Path

from sdk import HERE, ROOT, Failed, dotnet, run

BUILT = ROOT / "build/release/bindings/libquorumlock.so"
SUFFIXES = {"win": ".dll", "osx": ".dylib"}


def own_runtime() -> str:
    """The runtime identifier of this machine."""
    processor = {"x86_64": "x64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())
    return f"linux-{'' if platform.libc_ver()[0] == 'glibc' else 'musl-'}{processor}"


def pack(libraries: dict[str, Path], licenses: Path, out: Path) -> list[Path]:
    """`libraries` has the native library for each runtime identifier. `licenses` has those of the code in them."""
    for library in libraries.values():
        if not library.is_file():
            raise Failed(f"{library} is missing: build the target quorumlock_alone")
    with tempfile.TemporaryDirectory() as temporary:
        work = Path(temporary)
        for runtime, library in libraries.items():
            native = work / "natives/runtimes" / runtime / "native"
            native.mkdir(parents=True)
            shutil.copy(library, native / f"libquorumlock{SUFFIXES.get(runtime.split('-')[0], '.so')}")
        shutil.copytree(licenses, work / "natives/licenses")
        (work / "README.md").write_text(run(ROOT / "bindings/package/readme.py", HERE / "README.md"))
        dotnet("pack", HERE / "QuorumLock.sln", "-c", "Release", "-m:1", f"-p:PackageOutputPath={work}/out",
               f"-p:Natives={work}/natives", f"-p:Readme={work}/README.md", f"-p:Work={work}")
        out.mkdir(parents=True, exist_ok=True)
        for old in out.glob("QuorumLock.*.nupkg"):
            old.unlink()
        return [Path(shutil.copy(package, out)) for package in sorted(work.glob("out/*.nupkg"))]
