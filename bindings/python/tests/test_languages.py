"""docs/reference/languages.md has all of the C++ headers, and each language has what it says."""

import inspect
import pathlib
import re

import pytest

import quorumlock

ROOT = pathlib.Path(__file__).parents[3]
PAGE = (ROOT / "docs/reference/languages.md").read_text()


def row_of_alike(name):
    camel = re.sub(r"_(\w)", lambda found: found[1].upper(), name)
    return [f"`{each}`" for each in (name, f"ql_{name}" if "(" in name else name, name, camel)]


TABLES = {
    name: [[cell.strip() for cell in row.split("|")[1:-1]] for row in rows.splitlines()]
    + [row_of_alike(each) for each in re.findall(r"`(.*?)`", alike)]
    for name, rows, alike in re.findall(
        r"^\| `(\w+)` \| C \|.*\n.*\n((?:\|.*\n)+)(\nAlike: (?:.+\n)+)?", PAGE, re.MULTILINE
    )
}
ONLY_CXX = {"nodes", "record_run()", "stats()", "node_count()", "nodes()"}


def source(*paths):
    text = "".join((ROOT / path).read_text() for path in paths)
    return re.sub(r"//.*|(?s:/\*.*?\*/)", "", text)


def body(text, head):
    return re.search(rf"^(?:export )?{head}\b[^;\n]*{{(.*?)^}}", text, re.M | re.S)[1]


def headers(*names):
    return source(*(f"include/quorumlock/{name}.h" for name in names))


def in_cxx(name):
    text = headers("options", "lock_service", "inspection", "status", "once", "lock", "election")
    if name.endswith("Options"):
        fields = re.findall(r"^    (?!static)\w[^\n=]* (\w+)(?: =|{)", body(text, f"struct {name}"), re.M)
        return set(fields) - ({"shared"} if name == "OnceOptions" else set())  # Always refused.
    public = body(text, f"class {name}").partition("private:")[0]
    methods = set(re.findall(r"^    (?!return)[\w\[][^(\n=]* (\w+)\(", public, re.M))
    methods |= set(re.findall(rf"(\w+)\({name}& ", headers("jobs", "handover", "election"))) - {"Election"}
    return {f"{method}()" for method in methods | {name} & {"Election"}}


def in_c(name):
    text = headers("c")
    options = "ql_service_options" if name == "ServiceOptions" else "ql_acquire_options"
    fields = re.findall(r"(\w+);", body(text, f"typedef struct {options}"))
    return {*fields, *re.findall(r"(ql_\w+)\(", text)}


def in_python(name):
    service = quorumlock.LockService
    if name in ("Lock", "Election"):
        return {"elect", *dir(getattr(quorumlock, name))}
    function = {"ServiceOptions": quorumlock.connect, "OnceOptions": service.once}
    parameters = inspect.signature(function.get(name, service.acquire)).parameters
    return {"connect", "with", *parameters, *dir(service)}


def in_node(name):
    """Names that the types declare and that the code has."""
    types = source("bindings/node/index.d.ts")
    interfaces = {
        "ServiceOptions": ["ConnectOptions", "Locks", "Emitter"],
        "OnceOptions": ["OnceOptions", "AcquireOptions"],
        "LockService": ["Locks", "AcquireOptions"],
        "Election": ["Election", "Locks"],
    }.get(name, [name])
    text = "".join(body(types, f"interface {interface}") for interface in interfaces)
    code = {"on", *re.findall(r"\w+", source("bindings/node/index.js"))}
    return {"connect", *re.findall(r"(\w+)\??[:(<]", text)} & code


@pytest.mark.parametrize(
    "name", ["ServiceOptions", "AcquireOptions", "OnceOptions", "LockService", "Lock", "Election"]
)
def test_each_language_has_what_cxx_has(name):
    assert {row[0].strip("`") for row in TABLES[name]} == in_cxx(name)
    languages = in_c(name), in_python(name), in_node(name)
    for cxx, *cells in TABLES[name]:
        for i, cell in enumerate(cells):
            assert cell != "\N{EN DASH}" or cxx.strip("`") in ONLY_CXX
            assert set(re.findall(r"`(\w+)", cell)) <= languages[i], (cxx, cell)


def test_tools_can_read_each_signature():
    """Python evaluates an annotation when help(), a mock or a framework asks for it."""
    public = [getattr(quorumlock, name) for name in quorumlock.__all__]
    members = [member for each in public if inspect.isclass(each) for member in vars(each).values()]
    functions = list(filter(inspect.isfunction, public + members))
    assert quorumlock.LockService.try_acquire in functions
    for function in functions:
        inspect.signature(function)
