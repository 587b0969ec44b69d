"""Writes what the Python package takes from c.h. bindings/generate runs it."""

import pathlib
import re
import textwrap

import api

PACKAGE = api.ROOT / "bindings/python/src/quorumlock"
_PLAIN = {
    "void": "None", "char": "c_char", "int": "c_int", "int64_t": "c_int64", "uint64_t": "c_uint64",
    "size_t": "c_size_t", "double": "c_double", "char *": "c_char_p", "void *": "c_void_p",
}  # fmt: skip
#: The package frees these when they are deleted.
_OWNED = {"ql_service", "ql_ticket", "ql_lock", "ql_election", "ql_table"}
_BORROWS = {"ql_next"}
_BLOCKS = {"ql_open", "ql_wait"}
#: Python explains these options of an acquire as C does.
_ACQUIRE_OPTIONS = ("ttl", "permits", "label")


def _class_name(name: str) -> str:
    return name.removeprefix("ql_").title().replace("_", "")


def _ctype(description: api.Api, declared: str, owns: bool = False) -> str:
    name = re.sub(r"const ?", "", declared).strip()
    target = name.removesuffix("*").strip()
    if name in _PLAIN:
        return _PLAIN[name]
    if name in description.enums:
        return "c_int"
    if name in description.structs:
        return _class_name(name)
    if target in description.handles:
        return _class_name(target) if owns and target in _OWNED else "c_void_p"
    return f"POINTER({_ctype(description, target)})"


def _listing(variable: str, items: list[str]) -> list[str]:
    """Assigns a list, with as many items on each line as fit."""
    text = ", ".join(item.replace(" ", "\0") for item in items)
    head = f"{variable} = ["
    lines = textwrap.wrap(f"{text}]", 100, initial_indent=head, subsequent_indent=" " * len(head))
    return [line.replace("\0", " ") for line in lines]


def _declarations(description: api.Api) -> list[str]:
    """The constants and functions that the package uses, and the structs that these need."""
    used = {name for path in PACKAGE.glob("*.py") for name in re.findall(r"\b_c\.(\w+)", path.read_text())}
    numbers = {value.name: value.number for values in description.enums.values() for value in values}
    lines = [f"{name[3:]} = {number}" for name, number in {**description.constants, **numbers}.items() if name[3:] in used]
    times = [f'"{each.name}"' for each in description.structs["ql_service_options"] if each.is_time]
    lines += _listing("SERVICE_TIMES", times)
    functions = []
    for name, function in description.functions.items():
        if name[3:] in used:
            types = [_ctype(description, function.result, owns=name not in _BORROWS)]
            types += [_ctype(description, each.type) for each in function.parameters]
            library = ", library=_blocking" if name in _BLOCKS else ""
            functions.append(f'{name[3:]} = _function("{name}", {", ".join(types)}{library})')
    for name, fields in description.structs.items():
        if f"({_class_name(name)})" in "".join(functions):
            members = [
                f'("{each.name}", {_ctype(description, each.type)}{f" * {each.length}" if each.length else ""})'
                for each in fields
            ]
            lines += ["", "", f"class {_class_name(name)}(Structure):", *_listing("    _fields_", members)]
    return [*lines, "", "", *functions]


def _explain(text: str, function: str, options: list[api.Field]) -> str:
    """Rewrites the entry of each option in the function's docstring, and a default in its signature."""
    found = re.search(rf'^( *)def {function}\(.*?""".*?"""', text, re.DOTALL | re.MULTILINE)
    assert found is not None
    part, indent = found[0], found[1] + "    "
    for option in options:
        default = option.default or ""
        literal = default if default.isdigit() else '"' + default.strip('"') + '"'
        part = re.sub(rf'(\b{option.name}: (?:int|str) = )(\d+|"\w+")', rf"\g<1>{literal}", part)
        if option.is_time and default.isdigit():
            default = f"{int(default) / 1000:g} s"
        entry = f"{option.name}: [{default}] {option.text}"
        entry = textwrap.fill(entry, 100, initial_indent=indent, subsequent_indent=indent + "    ")
        head, quotes, docstring = part.partition('"""')
        docstring = re.sub(rf"^{indent}{option.name}: .*(\n{indent} .*)*", entry, docstring, flags=re.MULTILINE)
        part = head + quotes + docstring
    return text.replace(found[0], part)


def generate(description: api.Api) -> dict[pathlib.Path, str]:
    service = (PACKAGE / "_service.py").read_text()
    service = _explain(service, "connect", description.structs["ql_service_options"])
    shared = [each for each in description.structs["ql_acquire_options"] if each.name in _ACQUIRE_OPTIONS]
    return {
        PACKAGE / "_c.py": api.splice(PACKAGE / "_c.py", "declarations", _declarations(description)),
        PACKAGE / "_service.py": _explain(service, "acquire", shared),
    }
