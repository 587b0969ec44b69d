"""The Python and TypeScript interfaces, from their sources. Types are details, because they may widen."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

from .record import Entries, calls


def is_public(name: str) -> bool:
    return not name.startswith("_") or name.endswith("__") and name not in ("__slots__", "__del__", "__repr__")


def text_of(node: ast.AST | None) -> str:
    return ast.unparse(node) if node else ""


def python_function(node: ast.FunctionDef | ast.AsyncFunctionDef, name: str) -> Entries:
    if any(re.search(r"property|setter", text_of(each)) for each in node.decorator_list):
        yield name, text_of(node.returns)
        return
    arguments = node.args
    positional = [each for each in arguments.posonlyargs + arguments.args if each.arg not in ("self", "cls")]
    required = len(positional) - len(arguments.defaults)
    # The interpreter calls special methods, and never by keyword.
    names = ["_" if name.endswith("__") and not name.endswith("__init__") else each.arg for each in positional]
    for call in calls(name, names, required):
        yield call, text_of(node.returns)
    defaults = [*[None] * required, *arguments.defaults, *arguments.kw_defaults]
    for argument, default in zip(positional + arguments.kwonlyargs, defaults, strict=False):
        if default is not None:
            yield f"{name}(..., {argument.arg}=)", f"{text_of(argument.annotation)} = {text_of(default)}"
        elif argument in arguments.kwonlyargs:
            yield f"{name}(..., {argument.arg}=)", text_of(argument.annotation)


def python_class(node: ast.ClassDef, name: str, classes: dict[str, ast.ClassDef]) -> Entries:
    for base in (re.sub(r"\[.*|^\w+\.", "", text_of(each)) for each in node.bases):
        if is_public(base):
            yield f"{name}: subclass of {base}", ""
        if base in classes:
            yield from python_class(classes[base], name, classes)
    for member in node.body:
        if isinstance(member, (ast.FunctionDef, ast.AsyncFunctionDef)):
            if is_public(member.name) and (member.name != "__init__" or not is_made_by_the_package(member)):
                yield from python_function(member, f"{name}.{member.name}")
            for attribute in re.findall(r"\bself\.([a-z]\w*)(?::[^=\n]+)? = ", text_of(member)):
                yield f"{name}.{attribute}", ""
        elif isinstance(member, ast.AnnAssign) and is_public(text_of(member.target)):
            yield f"{name}.{text_of(member.target)}", text_of(member.annotation)
        elif isinstance(member, ast.Assign):
            yield from ((f"{name}.{text_of(each)}", "") for each in member.targets if is_public(text_of(each)))


def is_made_by_the_package(constructor: ast.FunctionDef | ast.AsyncFunctionDef) -> bool:
    """Programs construct only errors."""
    return "message" not in (each.arg for each in constructor.args.args)


def of_python(package: Path) -> Entries:
    nodes = [node for path in sorted(package.glob("*.py")) for node in ast.parse(path.read_text()).body]
    classes = {node.name: node for node in nodes if isinstance(node, ast.ClassDef)}
    start = (package / "__init__.py").read_text()
    for name in ast.literal_eval(re.findall(r"__all__ = (\[.*?\])", start, re.DOTALL)[0]):
        yield name, ""
        if name in classes:
            yield from python_class(classes[name], name, classes)
        else:
            yield from python_function(next(each for each in nodes if isinstance(each, ast.FunctionDef) and each.name == name), name)


def outside_brackets(text: str, separators: str) -> Iterator[str]:
    """Splits at the separators that no bracket encloses."""
    depth, start = 0, 0
    for at, character in enumerate(text.replace("=>", "==") + separators[0]):
        depth += (character in "([{<") - (character in ")]}>")
        if depth == 0 and character in separators:
            if part := " ".join(text[start:at].split()):
                yield part
            start = at + 1


def typescript_member(text: str, prefix: str) -> Entries:
    if method := re.fullmatch(r"(\w+)(?:<.*?>)?\((.*)\): (.*)", text):
        parameters = list(outside_brackets(method[2], ","))
        names = [each.partition(":")[0] for each in parameters]
        required = sum(not name.endswith("?") for name in names)
        for call in calls(prefix + method[1], ["_"] * len(names), required):
            yield call, f"({', '.join(parameters[:call[call.index('('):].count('_')])}): {method[3]}"
    else:
        name, _, its_type = text.removeprefix("readonly ").partition(": ")
        yield prefix + name, its_type
        for word in outside_brackets(its_type, "|"):
            if word.startswith("'"):
                yield f"{prefix}{name} {word}", ""


def of_typescript(declarations: Path) -> Entries:
    text = re.sub(r"/\*.*?\*/|//[^\n]*", "", declarations.read_text(), flags=re.DOTALL)
    statements = [each.strip() for each in re.split(r"^(?=[a-z])", text, flags=re.MULTILINE)]
    pattern = re.compile(r"(?:export )?(?:interface|class) (\w+)(.*?)\{(.*)\}", re.DOTALL)
    types = {found[1]: found for found in map(pattern.fullmatch, statements) if found}

    def members(name: str, prefix: str) -> Entries:
        for member in outside_brackets(types[name][3], "\n"):
            yield from typescript_member(member, prefix)
        for base in outside_brackets(types[name][2].partition(" extends ")[2], ","):
            if (plain := base.partition("<")[0]) in types:
                yield from members(plain, prefix)

    for statement in (each for each in statements if each.startswith("export ") and each != "export {}"):
        if found := pattern.fullmatch(statement):
            yield found[1], " ".join(found[2].split())
            yield from members(found[1], f"{found[1]}.")
        else:
            yield from typescript_member(" ".join(statement.split()[2:]).replace(" = ", ": ", 1), "")
