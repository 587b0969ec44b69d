"""pip and npm choose the right package for each system. Nothing for macOS can run here, so LLVM's tools read those files."""

import base64
import hashlib
import http.server
import json
import re
import shutil
import struct
import subprocess
import sys
import tarfile
import threading
import zipfile
from urllib.parse import unquote

import pytest
from c_interface import FUNCTIONS
from cache import run
from conftest import PACKAGES
from redis_servers import HOST
from shipped import llvm
from toolchain import MACOS, TARGETS, WINDOWS

pytestmark = pytest.mark.full
ALL = (*TARGETS, WINDOWS, MACOS)
LOCK = "require('quorumlock').connect('memory:').using('r', (lock) => console.log(lock.held))"


# ---- pip ----

def wheel(platform, to, python="3.15"):
    run(sys.executable, "-m", "pip", "download", "--no-index", "--find-links", PACKAGES, "--only-binary=:all:",
        "--platform", platform, "--python-version", python, "--dest", to, "quorumlock")
    [found] = to.glob("*.whl")
    return zipfile.ZipFile(found)


@pytest.mark.parametrize(("platform", "python", "files"), [
    ("win_amd64", "3.15", {"libquorumlock.dll", "quorumlock.exe"}),
    ("macosx_13_0_arm64", "3.15", {"libquorumlock.dylib", "quorumlock"}),
    ("macosx_26_0_arm64", "3.15", {"libquorumlock.dylib", "quorumlock"}),
])
def test_pip_accepts_the_wheel(tmp_path, platform, python, files):
    names = {name.rpartition("/")[2] for name in wheel(platform, tmp_path, python).namelist()}
    assert {name for name in names if name.startswith(("libquorumlock", "quorumlock"))} == files
    assert {"CONTENTS", "LICENSE.OpenSSL"} <= names


# ---- npm ----

@pytest.fixture(scope="module")
def npm(tmp_path_factory):
    """Calls npm with a registry on loopback that has the files of the directory npm."""
    pages = {}

    class Registry(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            page = pages.get(unquote(self.path[1:]))
            self.send_response(404 if page is None else 200)
            self.end_headers()
            self.wfile.write(page or b"{}")

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer((HOST, 0), Registry) as server:
        address = f"http://{HOST}:{server.server_port}/"
        for file in PACKAGES.glob("npm/*.tgz"):
            with tarfile.open(file) as archive:
                its = json.load(archive.extractfile("package/package.json"))
            pages[file.name] = file.read_bytes()
            digest = base64.b64encode(hashlib.sha512(pages[file.name]).digest()).decode()
            its["dist"] = {"tarball": address + file.name, "integrity": f"sha512-{digest}"}
            pages[its["name"]] = json.dumps({"name": its["name"], "dist-tags": {"latest": its["version"]},
                                             "versions": {its["version"]: its}}).encode()
        threading.Thread(target=server.serve_forever).start()
        cache = tmp_path_factory.mktemp("cache")

        def call(project, *arguments):
            """Returns the platforms whose addons are installed then."""
            project.mkdir(exist_ok=True)
            if not (project / "package.json").exists():
                (project / "package.json").write_text("{}")
            run("npm", *arguments, "--registry", address, "--noproxy", HOST, "--cache", cache, "--ignore-scripts", "--no-audit",
                "--no-update-notifier", cwd=project)
            return {addon.parent.name for addon in project.rglob("*.node")}

        yield call
        server.shutdown()


def options_for(target):
    return [f"--{name}={value}" for name, value in zip(("os", "cpu", "libc"), target.node_platform.split("-"), strict=False)]


def error_of(program, project, *flags):
    ended = subprocess.run(["node", *flags, "-e", program], cwd=project, capture_output=True, text=True, check=False)
    assert ended.returncode == 1
    return ended.stderr


@pytest.mark.parametrize("system", ALL, ids=str)
def test_npm_installs_only_the_addon_of_the_system(npm, tmp_path, system):
    assert npm(tmp_path, "install", "quorumlock", *options_for(system)) == {system.node_platform}


def test_a_lock_file_from_macos_serves_every_system(npm, tmp_path):
    npm(tmp_path, "install", "quorumlock", *options_for(MACOS))
    assert re.search(r"@quorumlock/linux-\w+-glibc is not installed\. Delete node_modules", error_of(LOCK, tmp_path))
    assert npm(tmp_path, "ci", *options_for(WINDOWS)) == {"win32-x64"}
    npm(tmp_path, "ci")
    assert run("node", "-e", LOCK, cwd=tmp_path) == "true\n"
    assert re.search(r"Error: .*--allow-addons", error_of(LOCK, tmp_path, "--permission", "--allow-fs-read=*"))


def test_a_lock_file_without_the_c_library_works(npm, tmp_path):
    """npm 10 writes such files."""
    npm(tmp_path, "install", "quorumlock", "--package-lock-only")
    file = tmp_path / "package-lock.json"
    file.write_text(re.sub(r'"libc": \[[^]]*\],', "", file.read_text()))
    assert {name.rpartition("-")[2] for name in npm(tmp_path, "ci")} == {"glibc", "musl"}
    assert run("node", "-e", LOCK, cwd=tmp_path) == "true\n"


def test_another_system_gets_one_clear_error(npm, tmp_path):
    assert npm(tmp_path, "install", "quorumlock", "--os=darwin", "--cpu=x64") == set()
    disguise = "Object.defineProperties(process, { platform: { value: 'darwin' }, arch: { value: 'x64' } });"
    assert "quorumlock: there is no package for darwin-x64" in error_of(disguise + LOCK, tmp_path)


def test_the_package_of_a_registry_can_be_bundled(npm, tmp_path):
    project = tmp_path / "project"
    npm(project, "install", "quorumlock")
    (project / "app.js").write_text(LOCK)
    run("npm", "install", "--no-audit", "--prefix", tmp_path, "esbuild")
    run(tmp_path / "node_modules/.bin/esbuild", "app.js", "--bundle", "--platform=node", "--loader:.node=copy", "--outdir=../out", cwd=project)
    shutil.rmtree(project)
    assert run("node", tmp_path / "out/app.js") == "true\n"


@pytest.mark.parametrize("system", [WINDOWS, MACOS], ids=str)
def test_a_single_file_installs_only_on_its_system(npm, tmp_path, system):
    [file] = PACKAGES.glob(f"quorumlock-{system.node_platform}-*.tgz")
    with tarfile.open(file) as archive:
        its = json.load(archive.extractfile("package/package.json"))
    assert "-".join(its["os"] + its["cpu"]) == system.node_platform
    assert not {"libc", "scripts", "dependencies", "optionalDependencies"} & set(its)
    assert npm(tmp_path, "install", "--force", file) == {"quorumlock"}


# ---- macOS ----

def check_signature(file):
    """macOS kills a process that maps a page whose hash differs from that in the signature."""
    content = file.read_bytes()
    start = int(re.findall(r"LC_CODE_SIGNATURE\s+cmdsize \d+\s+dataoff (\d+)", llvm("objdump", "--macho", "-p", file))[0])
    directory = start + struct.unpack_from(">I", content, start + 16)[0]
    magic, _, _, flags, hashes, _, _, pages, limit, size, kind, _, shift = struct.unpack_from(">9I4B", content, directory)
    assert (magic, flags & 2, kind, limit) == (0xFADE0C02, 2, 2, start)  # A code directory, ad hoc, SHA-256.
    expected = b"".join(hashlib.sha256(content[at:min(at + (1 << shift), limit)]).digest() for at in range(0, limit, 1 << shift))
    assert content[directory + hashes:][:pages * size] == expected


def read_mach_o(file):
    """Returns its exports, and the imports that it looks up in the process."""
    headers = llvm("objdump", "--macho", "-p", file)
    assert re.search(r"MH_MAGIC_64 +ARM64 .* TWOLEVEL", headers) and "minos 13.0" in headers
    assert re.findall(r"LC_LOAD_DYLIB\s+cmdsize \d+\s+name (\S+)", headers) == ["/usr/lib/libSystem.B.dylib"]
    assert not re.search(r"(name|path) /(?!usr/lib/)", headers)
    check_signature(file)
    exports = re.findall(r"(?m)^0x\w+ +_(\w+)", llvm("objdump", "--macho", "--exports-trie", file))
    imports = llvm("nm", "--undefined-only", "-m", file)
    assert "(from libSystem)" in imports and not re.search(r"epoll|eventfd|timerfd", imports)
    return set(exports), set(re.findall(r"_(\w+) \(dynamically looked up\)", imports))


def test_the_wheel_for_macos(tmp_path):
    archive = wheel(MACOS.wheel_tag, tmp_path)
    archive.extractall(tmp_path)
    exports, looked_up = read_mach_o(tmp_path / "quorumlock/libquorumlock.dylib")
    assert exports == FUNCTIONS and not looked_up
    [command] = [each for each in archive.infolist() if each.filename.endswith("scripts/quorumlock")]
    assert command.external_attr >> 16 & 0o111
    assert not read_mach_o(tmp_path / command.filename)[1]
    assert b"the command runs only on Linux" in archive.read(command)


def test_the_addon_for_macos_takes_only_node_api_from_the_program(tmp_path):
    run("tar", "xf", *PACKAGES.glob("npm/quorumlock-darwin-arm64-*.tgz"), "-C", tmp_path)
    exports, looked_up = read_mach_o(tmp_path / "package/libquorumlock.node")
    assert {"napi_register_module_v1", "node_api_module_get_api_version_v1"} == exports
    assert "napi_create_function" in looked_up and all(name.startswith("napi_") for name in looked_up), looked_up
