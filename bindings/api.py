"""Reads include/quorumlock/c.h, the one description of what a binding sees."""

import dataclasses
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[1]
HEADER = ROOT / "include/quorumlock/c.h"

_LIMITS = {"INT32_MIN": -(2**31), "INT64_MIN": -(2**63), "UINT64_MAX": 2**64 - 1}
#: All other options of the type int64_t are times.
_NOT_TIMES = {"parallel", "permits", "password_requests", "node_timeout_inherited"}
_COMMENT = re.compile(r"/\*(.*?)\*/", re.DOTALL)


@dataclasses.dataclass(frozen=True)
class Field:
    """A member of a struct, or a parameter of a function."""

    name: str
    type: str  #: As in C: "int64_t", "const char *", "ql_code". A callback is "function".
    length: int = 0  #: Of an array.
    text: str = ""  #: Its comment, without the default and without the "1: " of a flag.
    default: str | None = None  #: Only options have one: "60000", or words such as "none".
    is_time: bool = False  #: It is an option in milliseconds.


@dataclasses.dataclass(frozen=True)
class Value:
    name: str  #: "QL_CONTENDED"
    number: int
    text: str


@dataclasses.dataclass(frozen=True)
class Function:
    result: str
    parameters: list[Field]


@dataclasses.dataclass(frozen=True)
class Api:
    """Everything is listed by its name in C, in the order of the header."""

    constants: dict[str, int]
    enums: dict[str, list[Value]]
    structs: dict[str, list[Field]]
    handles: list[str]  #: The types whose members are private.
    functions: dict[str, Function]


def _members(body: str, separator: str) -> list[tuple[str, str]]:
    """Each declaration with its comment, which follows on the same line or stands before it."""
    found = []
    pattern = rf"\s*(?:/\*((?:(?!\*/).)*)\*/\s*)?([^/{separator}]+?)(?:{separator}|(?=\s*(?:/\*|$)))[ ]*(?:/\*(.*?)\*/)?"
    for before, code, after in re.findall(pattern, body, re.DOTALL):
        if code.strip():
            found.append((code.strip(), " ".join(re.sub(r"\n\s*\*", " ", after or before).split())))
    return found


def _field(code: str, comment: str = "") -> Field:
    if callback := re.search(r"\(\*(\w+)\)", code):
        return Field(callback[1], "function")
    declared = re.fullmatch(r"(.*?)\s*(\w+)(?:\[(\d+)\])?", " ".join(code.split()))
    if declared is None:
        raise ValueError(f"cannot read the declaration {code!r}")
    kind, name, length = declared.groups()
    option = re.fullmatch(r"\[(.*?)\] (?:1: )?(.*)", comment)
    if option is None:
        return Field(name, kind, int(length or 0), comment)
    return Field(name, kind, 0, option[2], option[1], kind == "int64_t" and name not in _NOT_TIMES)


def _value(code: str, comment: str) -> Value:
    name, number = code.split(" = ")
    return Value(name, int(number), comment)


def _functions(code: str) -> dict[str, Function]:
    found = {}
    for result, name, parameters in re.findall(r"^(\w[\w *]*?) ?\b(ql_\w+)\(([^;]*)\);", code, re.MULTILINE):
        each = [] if parameters == "void" else parameters.split(",")
        found[name] = Function(result, [_field(parameter) for parameter in each])
    return found


def read(header: pathlib.Path = HEADER) -> Api:
    text = header.read_text(encoding="utf-8")
    code = _COMMENT.sub("", text)

    def blocks(kind: str) -> list[tuple[str, str]]:
        return re.findall(rf"^typedef {kind} (\w+) {{\n(.*?)\n}} \1;", text, re.MULTILINE | re.DOTALL)

    constants = re.findall(rf"^#define (QL_\w+) \(?({'|'.join(_LIMITS)})(?: \+ (\d+)\))?$", code, re.MULTILINE)
    return Api(
        constants={name: _LIMITS[limit] + int(more or 0) for name, limit, more in constants},
        enums={name: [_value(*each) for each in _members(body, ",")] for name, body in blocks("enum")},
        structs={name: [_field(*each) for each in _members(body, ";")] for name, body in blocks("struct")},
        handles=re.findall(r"^typedef struct (\w+) \1;", code, re.MULTILINE),
        functions=_functions(code),
    )


def splice(path: pathlib.Path, label: str, lines: list[str]) -> str:
    """The text of a handwritten file, with these lines between the two that contain
    "begin generated LABEL" and "end generated LABEL"."""
    return splice_text(path.read_text(encoding="utf-8"), label, lines)


def splice_text(text: str, label: str, lines: list[str]) -> str:
    region = re.search(rf"begin generated {label}\b[^\n]*\n(.*?)^[^\n]*end generated {label}\b", text,
                       re.DOTALL | re.MULTILINE)
    if region is None:
        raise ValueError(f'there are no lines with "begin generated {label}" and "end generated {label}"')
    return text[:region.start(1)] + "".join(f"{line}\n" for line in lines) + text[region.end(1):]
