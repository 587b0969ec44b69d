"""Installs lock libraries from their registries, and builds the driver of each language."""

import hashlib
import os
import pathlib
import re
import shutil
import signal
import subprocess

from measuring import RunFailed

HERE = os.path.dirname(os.path.abspath(__file__))
LIMIT = 1800  # seconds for one language: Rust compiles a TLS library

# Language -> its files, the shell script that installs it, and how its driver is started. The
# script runs in a folder that has the files, and ends by listing the versions.
LANGUAGES = {
    "cpp": (["driver.cpp", "plain_client.h", "workers.h"], """
        c++ -std=c++20 -O2 -I"$ROOT/include" driver.cpp "$BUILD/release/libquorumlock.a" \
            -lhiredis -luv -lssl -lcrypto -o driver
        sed -n 's/^#define QUORUMLOCK_VERSION_STRING "/quorumlock v/p' "$ROOT/include/quorumlock/version.h" |
            tr -d '"' > versions
        echo "hiredis v$(pkg-config --modversion hiredis)" >> versions""", ["./driver"]),
    "redis++": (["red_mutex.cpp", "red_mutex.h", "workers.h"], """
        c++ -std=c++20 -O2 red_mutex.cpp $(pkg-config --cflags --libs redis++) \
            -Wl,-rpath,"$(pkg-config --variable=libdir redis++)" -o driver
        echo "redis-plus-plus v$(pkg-config --modversion redis++)" > versions""", ["./driver"]),
    "python": (["driver.py"], """
        python3 -m venv .
        bin/pip install -q --disable-pip-version-check redlock-py pottery redis "$BUILD"/python/*.whl
        bin/pip list --format freeze > versions""", ["bin/python", "driver.py"]),
    "redis-py": ([], """
        python3 -m venv .
        bin/pip install -q --disable-pip-version-check redis
        bin/pip list --format freeze > versions""", ["bin/python"]),
    "node": (["driver.mjs"], """
        echo '{}' > package.json
        npm install --silent --no-audit --no-fund redlock redis-semaphore ioredis "$BUILD"/node/*.tgz
        npm ls > versions""", ["node", "driver.mjs"]),
    "dotnet": (["Driver.cs"], """
        sdk=$ROOT/bindings/dotnet/sdk.py
        "$sdk" new console --name Driver --output . --no-restore --no-update-check && rm Program.cs
        "$sdk" add package QuorumLock --no-restore
        NUGET_PACKAGES=$PWD/packages "$sdk" build -c Release -o out --source "$BUILD/dotnet"
        ln -s "$sdk" dotnet
        echo "quorumlock v$(ls packages/quorumlock)" > versions""", ["./dotnet", "out/Driver.dll"]),
    "go": (["driver.go"], """
        [ -e go.mod ] || go mod init peers
        go get github.com/go-redsync/redsync/v4@latest github.com/redis/go-redis/v9@latest \
            github.com/bsm/redislock@latest go.etcd.io/etcd/client/v3@latest
        go build -o driver driver.go
        go version -m driver > versions""", ["./driver"]),
    "rust": (["driver.rs"], """
        [ -e Cargo.toml ] || cargo init -q --vcs none --name driver  # finds driver.rs
        cargo add -q rslock --features tokio-comp
        cargo add -q tokio --features full
        cargo build -q --release
        cargo tree --depth 1 > versions""", ["target/release/driver"]),
    "java": (["Driver.java", "RedissonDriver.java", "pom.xml"], """
        mvn -q org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies -DoutputDirectory=lib
        javac -cp 'lib/*' Driver.java RedissonDriver.java
        ls lib > versions""", ["java", "-cp", "lib/*:.", "RedissonDriver"]),
    "jar": (["Driver.java", "QuorumlockDriver.java"], """
        cp "$BUILD"/java/quorumlock/quorumlock/*/*[0-9].jar .
        javac -cp '*' Driver.java QuorumlockDriver.java
        ls *.jar > versions""", ["java", "-cp", "*:.", "QuorumlockDriver"]),
    "etcd": ([], """
        apt-get download -q etcd-server
        dpkg -x etcd-server_*.deb .
        ls *.deb > versions""", ["usr/bin/etcd"]),
}


# Language -> what it needs of quorumlock's build.
OURS = {"dotnet": "dotnet/*.nupkg",
        "cpp": "release/libquorumlock.a", "python": "python/*.whl", "node": "node/*.tgz",
        "jar": "java/quorumlock/quorumlock/*/*[0-9].jar"}


class NotFound(RunFailed):
    """An optional library is not on this machine."""


def find_redis_plus_plus() -> bytes:
    """Its version and its directory. The user installs this library."""
    try:
        return b"".join(subprocess.check_output(["pkg-config", question, "redis++"], stderr=subprocess.DEVNULL)
                        for question in ("--modversion", "--variable=libdir"))
    except (OSError, subprocess.CalledProcessError):
        raise NotFound("pkg-config does not find redis++; install it by hand, and set PKG_CONFIG_PATH") from None


def fingerprint(language, build):
    """Changes when a new installation is needed. It is the same in every checkout."""
    files, script, _ = LANGUAGES[language]
    ours = sorted(pathlib.Path(build).glob(OURS[language])) if language in OURS else []
    if language in OURS and not ours:
        raise RunFailed("%s is missing; build quorumlock first" % os.path.join(build, OURS[language]))
    contents = [path.read_bytes() for path in [pathlib.Path(HERE, name) for name in files] + ours]
    if language == "redis++":
        contents.append(find_redis_plus_plus())
    return hashlib.sha256(script.encode() + b"".join(contents)).hexdigest()


def install(language, build, folder):
    """The command that starts the driver. Does nothing if it is there already."""
    files, script, command = LANGUAGES[language]
    stamp, wanted = pathlib.Path(folder, "installed"), fingerprint(language, build)
    if not stamp.exists() or stamp.read_text() != wanted:
        if language in OURS:  # pip and npm would keep an older build of the same version.
            shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder, exist_ok=True)
        stamp.unlink(missing_ok=True)
        for name in files:
            shutil.copy(os.path.join(HERE, name), folder)
        run(script, folder, dict(os.environ, BUILD=build, ROOT=os.path.dirname(build)))
        stamp.write_text(wanted)
    return [os.path.join(folder, command[0])] + command[1:] if "/" in command[0] else command


def run(script, folder, environment):
    log = os.path.join(folder, "log")
    with open(log, "wb") as output:
        shell = subprocess.Popen(["sh", "-ec", script], cwd=folder, env=environment, stdout=output,
                                 stdin=subprocess.DEVNULL, stderr=output, start_new_session=True)
    try:
        code = shell.wait(timeout=LIMIT)
    except subprocess.TimeoutExpired:
        raise RunFailed("not installed within %d s" % LIMIT)
    finally:
        if shell.poll() is None:
            os.killpg(shell.pid, signal.SIGKILL)
            shell.wait()
    if code:
        raise RunFailed(first_error(log))


def first_error(log):
    with open(log, errors="replace") as text:
        lines = [line.strip() for line in text if line.strip()]
    return next((line for line in lines if re.search("error|not found", line, re.I)),
                lines[-1] if lines else "failed without a message")


def version(package, folder):
    """From lines such as `a==1.2`, `a@1.2`, `a/v1 v1.2`, `a-1.2.jar` or `a_1.2.deb`."""
    with open(os.path.join(folder, "versions")) as text:
        found = re.search(r"(?:^|[\s/])%s(?:/\w+)*(?:==|@|\s+v|-|_)(\d[\w.]*\d)" % re.escape(package),
                          text.read(), re.M)
    return found.group(1) if found else "?"
