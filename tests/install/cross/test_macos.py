"""The libraries for macOS in both packages. Nothing here can run them, so this reads their Mach-O headers."""

import struct
import zipfile

import pytest
from c_interface import FUNCTIONS
from conftest import PACKAGES

LOAD_DYLIB, ID_DYLIB, SYMTAB, CODE_SIGNATURE = 0xC, 0xD, 0x2, 0x1D
TWO_LEVEL = 0x80


def load_commands(library):
    assert struct.unpack_from("<2I", library) == (0xFEEDFACF, 0x0100000C)  # 64 bits, arm64
    at = 32
    for _ in range(struct.unpack_from("<I", library, 16)[0]):
        kind, size = struct.unpack_from("<2I", library, at)
        yield kind, library[at:at + size]
        at += size


def text_at(data, offset):
    return data[offset:data.index(0, offset)].decode()


@pytest.mark.parametrize(("package", "file", "entry"), [
    ("QuorumLock.[0-9]*.nupkg", "runtimes/osx-arm64/native/libquorumlock.dylib", "_ql_open"),
    ("maven/**/quorumlock/*/quorumlock-[0-9]*[0-9].jar", "quorumlock/native/macos-aarch64/libquorumlock_jni.dylib", "_JNI_OnLoad"),
], ids=["dotnet", "java"])
def test_the_library_is_complete_and_signed(package, file, entry):
    [archive] = PACKAGES.glob(package)
    library = zipfile.ZipFile(archive).read(file)
    commands = list(load_commands(library))
    assert {text_at(command, 24) for kind, command in commands if kind == LOAD_DYLIB} == {"/usr/lib/libSystem.B.dylib"}
    assert text_at(dict(commands)[ID_DYLIB], 24) == "@rpath/" + file.rpartition("/")[2]
    assert CODE_SIGNATURE in dict(commands)  # macOS on arm64 loads nothing without one.

    table, count, names = struct.unpack_from("<3I", dict(commands)[SYMTAB], 8)
    symbols = [(text_at(library, names + name), kind, details >> 8)
               for name, kind, _, details, _ in struct.iter_unpack("<IBBHQ", library[table:table + 16 * count])]
    exported = {name for name, kind, _ in symbols if kind == 0x0F}
    assert exported >= {entry, *(f"_{name}" for name in FUNCTIONS)}
    # Zig's linker exports the dependencies too. With two-level names, they don't replace the host's.
    assert struct.unpack_from("<I", library, 24)[0] & TWO_LEVEL
    assert {source for _, kind, source in symbols if kind == 0x01} == {1}  # Each import comes from libSystem.
