#!/usr/bin/env python3
"""Runs `dotnet` without telemetry, update checks or build servers.

usage: bindings/dotnet/sdk.py ARGUMENT...     for example: build bindings/dotnet
       bindings/dotnet/sdk.py --install       installs the SDK from conda-forge into the user's cache

The packages target the version of the SDK that builds them, so releases are built with the one in the cache.
Until that is installed, any `dotnet` on the PATH will do.
"""

import os
import shutil
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "tools"))
from cache import CACHE, ROOT, Failed, cached, place_of, run  # noqa: E402

__all__ = ["HERE", "ROOT", "Failed", "dotnet", "environment", "find", "install", "newest_runtime", "program", "run"]

# The oldest long-term release that has System.Diagnostics.Metrics.
RECIPE = ("dotnet=6.0.428",)
# The newest long-term release, on which the tests run too.
NEWEST = ("dotnet-runtime=10.0.0", "dotnet-aspnetcore=10.0.0")
QUIET = {
    "DOTNET_CLI_TELEMETRY_OPTOUT": "1",
    "DOTNET_NOLOGO": "1",
    "DOTNET_GENERATE_ASPNET_CERTIFICATE": "false",
    "DOTNET_ADD_GLOBAL_TOOLS_TO_PATH": "false",
    "DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE": "true",
    "DOTNET_SKIP_WORKLOAD_INTEGRITY_CHECK": "true",
    "DOTNET_SDK_VULNERABILITY_CHECK_DISABLE": "true",
    "DOTNET_CLI_DO_NOT_USE_MSBUILD_SERVER": "1",
    "MSBUILDDISABLENODEREUSE": "1",
    "UseSharedCompilation": "false",
    "NuGetAudit": "false",
    "NUGET_CERT_REVOCATION_MODE": "offline",
    "DOTNET_CLI_HOME": str(CACHE / "dotnet-home"),
    # The SDK then needs no ICU, whose version it is particular about.
    "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT": "1",
}


def installed(recipe: tuple[str, ...]) -> Path:
    return cached("dotnet", recipe, lambda to: run(
        "micromamba", "create", "--yes", "--quiet", "--prefix", to / "prefix", "--override-channels",
        "--channel", "conda-forge", *recipe)) / "prefix/lib/dotnet"


def install() -> None:
    installed(RECIPE)


def newest_runtime() -> dict[str, str]:
    """Installs the newest runtime, and returns the variables with which a program of the SDK runs on it."""
    return {**QUIET, "DOTNET_ROOT": str(installed(NEWEST)), "DOTNET_ROLL_FORWARD": "LatestMajor"}


def find() -> Path | None:
    """The program `dotnet` of an installed SDK."""
    ours = place_of("dotnet", RECIPE)
    if (ours / "complete").exists():
        return ours / "prefix/lib/dotnet/dotnet"
    other = shutil.which("dotnet")
    return Path(other).resolve() if other and Path(other).resolve().with_name("sdk").is_dir() else None


def program() -> Path:
    found = find()
    if not found:
        raise Failed("the .NET SDK is not installed: run bindings/dotnet/sdk.py --install")
    return found


def environment() -> dict[str, str]:
    return {**QUIET, "DOTNET_ROOT": str(program().parent)}


def dotnet(*arguments: str | Path, cwd: Path = HERE, **env: str) -> str:
    return run(program(), *arguments, cwd=cwd, **environment(), **env)


if __name__ == "__main__":
    try:
        if sys.argv[1:] == ["--install"]:
            install()
        else:
            os.execve(program(), ["dotnet", *sys.argv[1:]], {**os.environ, **environment()})
    except Failed as why:
        sys.exit(f"bindings/dotnet/sdk.py: {why}")
