"""The C++ and C interfaces, as clang reads them."""

import itertools
import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cache import Failed

from .record import Entries, calls

Node = dict[str, Any]
FUNCTIONS = {"FunctionDecl", "CXXMethodDecl", "CXXConstructorDecl", "CXXConversionDecl"}
TEMPLATES = {"ClassTemplateDecl", "FunctionTemplateDecl", "TypeAliasTemplateDecl", "VarTemplateDecl"}
RECORDS = {"CXXRecordDecl", "RecordDecl", "ClassTemplateSpecializationDecl"}


def declarations(include: Path, headers: list[str], prefix: str, *language: str) -> Iterator[Node]:
    ended = subprocess.run(["clang++-22", *language, "-w", "-fsyntax-only", f"-I{include}", "-", "-Xclang", "-ast-dump=json",
                            *(["-Xclang", f"-ast-dump-filter={prefix}"] if prefix else [])],
                           input="".join(f"#include <{each}>\n" for each in headers),
                           text=True, capture_output=True, check=False)
    if ended.returncode != 0:
        raise Failed(ended.stderr)
    return map(json.loads, re.findall(r"^\{$.*?^\}$", ended.stdout, re.MULTILINE | re.DOTALL))


def plain(text: str) -> str:
    """Versions of clang differ in how they qualify a type."""
    text = re.sub(r"\((unnamed|anonymous|lambda)[^)]*\)", "unnamed", text)
    return re.sub(r"\b(\w+::|(struct|class|enum|typename) )", "", text).replace("> >", ">>")


def type_of(node: Node) -> str:
    return plain(node["type"]["qualType"])


def function(node: Node, name: str) -> Entries:
    if node.get("explicitlyDeleted"):
        return
    parameters = [each for each in node.get("inner", []) if each["kind"] == "ParmVarDecl"]
    whole = type_of(node)
    qualifiers = "".join(re.findall(r"\)((?: const)?(?: &&?)?)(?: noexcept)?(?: -> .*)?$", whole)[:1])
    result = whole.partition(" -> ")[2] or re.findall(r"(?:[^(<]|<(?:[^<>]|<(?:[^<>]|<[^<>]*>)*>)*>)*", whole)[0].strip()
    for call in calls(name, [type_of(each) for each in parameters], sum("init" not in each for each in parameters)):
        yield call + qualifiers + ("" if node["kind"] == "CXXConstructorDecl" else f" -> {result}"), ""


def members(scope: Node, prefix: str) -> Entries:
    is_visible, positions = scope.get("tagUsed") != "class", itertools.count()
    for node in scope.get("inner", []):
        if node["kind"] == "AccessSpecDecl":
            is_visible = node["access"] != "private"
        elif is_visible and not node.get("isImplicit") and "parentDeclContextId" not in node:
            yield from declaration(node, prefix)
            if node["kind"] == "FieldDecl" and not node.get("name", "gmock").startswith("gmock"):  # Initialisers rely on the order.
                yield f"{prefix}{node['name']} is field {next(positions)}", ""


def declaration(node: Node, prefix: str) -> Entries:
    kind, name = node["kind"], node.get("name", "")
    # The conformance suites and GoogleMock's helpers are used through macros.
    if re.fullmatch(r"detail|conformance|env|gmock.*|.*_Test|gtest_.*", name):
        return
    full = prefix + plain(name)
    if kind in TEMPLATES:
        yield from declaration(next(each for each in node["inner"] if each.get("name") == name), prefix)
    elif kind == "NamespaceDecl":
        yield from members(node, f"{full}::")
    elif kind in RECORDS or kind == "EnumDecl":
        if name and "inner" in node:
            yield full, ""
        for base in node.get("bases", []):
            if base["access"] == "public" and "detail" not in base["type"]["qualType"]:
                yield f"{full} : {type_of(base)}", ""
        yield from members(node, f"{full}::" if name else prefix)
    elif kind in FUNCTIONS:
        yield from function(node, full)
    elif kind in ("FieldDecl", "VarDecl"):
        yield f"{full}: {type_of(node)}", ""
    elif kind in ("EnumConstantDecl", "TypeAliasDecl", "ConceptDecl"):
        yield full, ""


def of_cpp(include: Path) -> Entries:
    names = (str(path.relative_to(include)) for path in sorted(include.rglob("*.h")))
    headers = [name for name in names if not re.search(r"detail/|/c\.h|conformance(\.h|/(?!provider))", name)]
    for node in declarations(include, headers, "quorumlock", "-xc++", "-std=c++20", "-DQUORUMLOCK_STANDALONE_ASIO"):
        if node["kind"] == "NamespaceDecl" and node["name"] == "quorumlock":
            yield from members(node, "")


def of_c(include: Path) -> Entries:
    """Compiled programs also rely on the positions of fields and on the values of constants."""
    for name in re.findall(r"^#\s*define (QL_\w+)", (include / "quorumlock/c.h").read_text(), re.MULTILINE):
        yield f"#define {name}", ""
    for node in next(declarations(include, ["quorumlock/c.h"], "", "-xc", "-std=c11"))["inner"]:
        kind, name, inner = node["kind"], node.get("name", ""), node.get("inner", [])
        if kind == "EnumDecl":
            value = -1
            for constant in (each for each in inner if each.get("name", "").startswith("QL_")):
                value = int(re.findall(r'"value": "(-?\d+)"', json.dumps(constant))[0]) if "inner" in constant else value + 1
                yield f"{constant['name']} = {value}", ""
        elif not name.startswith("ql_"):
            continue
        elif kind == "FunctionDecl":
            yield from function(node, name)
        elif kind == "TypedefDecl":
            yield f"typedef {name}" + ("" if type_of(node) == name else f": {type_of(node)}"), ""
        elif kind == "RecordDecl":
            for index, field in enumerate(each for each in inner if each["kind"] == "FieldDecl"):
                yield f"{name} field {index:02} {field['name']}: {type_of(field)}", ""
