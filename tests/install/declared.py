"""What the public headers declare, under the names that `nm --demangle` prints."""

import dataclasses
import re

from listing.headers import FUNCTIONS, Node, declarations
from project import ROOT, output_of

INCLUDE = ROOT / "include"


@dataclasses.dataclass
class Declared:
    #: The functions, data, vtables and typeinfo that a program can get only from the library.
    needed: set[str] = dataclasses.field(default_factory=set)
    #: Function templates without a body, which the library instantiates.
    templates: set[str] = dataclasses.field(default_factory=set)
    #: What a program compiles for itself. The library may have a copy.
    inline: set[str] = dataclasses.field(default_factory=set)
    classes: set[str] = dataclasses.field(default_factory=set)


def is_defined(node: Node) -> bool:
    if node["kind"] == "VarDecl":
        return "init" in node or node.get("inline", False)
    return (any(node.get(key) for key in ("isImplicit", "explicitlyDefaulted", "explicitlyDeleted", "pure")) or
            any(each["kind"] in ("CompoundStmt", "CoroutineBodyStmt", "CXXTryStmt") for each in node.get("inner", []) if each))


def is_function(node: Node) -> bool:
    return node.get("kind") in (*FUNCTIONS, "CXXDestructorDecl")


def is_virtual(node: Node) -> bool:
    return (node.get("virtual") or node["kind"] == "CXXDestructorDecl" or
            any(each.get("kind") in ("OverrideAttr", "FinalAttr") for each in node.get("inner", [])))


def add(node: Node, scope: str, found: Declared) -> None:
    kind, name, inner = node["kind"], scope + node.get("name", ""), node.get("inner", [])
    if kind == "FunctionTemplateDecl":
        pattern = next(filter(is_function, inner))
        (found.inline if is_defined(pattern) else found.templates).add(name)
    elif (is_function(node) or kind == "VarDecl") and "mangledName" in node:
        (found.inline if is_defined(node) else found.needed).add(node["mangledName"])
    elif kind == "FriendDecl":
        for each in filter(is_function, inner):
            add(each, scope, found)
    elif kind in ("NamespaceDecl", "CXXRecordDecl", "LinkageSpecDecl"):
        for each in inner:
            add(each, scope if kind == "LinkageSpecDecl" else f"{name}::", found)
        if "definitionData" in node:
            found.classes.add(name)
        if node.get("definitionData", {}).get("isPolymorphic"):
            # The compiler puts these beside the first virtual function that is not inline.
            in_library = any(is_function(each) and is_virtual(each) and not is_defined(each) for each in inner)
            (found.needed if in_library else found.inline).update(f"{what} for {name}" for what in ("vtable", "typeinfo", "typeinfo name"))


def demangled(names: set[str]) -> set[str]:
    return set(output_of("c++filt", "--no-verbose", input="\n".join(names)).splitlines())


def in_the_headers() -> Declared:
    names = (str(path.relative_to(INCLUDE)) for path in sorted(INCLUDE.rglob("*.h")))
    # Programs see only those headers of detail/ that the others include. The suites are tests, and take long to read.
    headers = [name for name in names if not re.search(r"detail/|/c\.h|conformance(\.h|/(?!provider))", name)]
    found = Declared()
    for node in declarations(INCLUDE, headers, "quorumlock", "-xc++", "-std=c++20", "-DQUORUMLOCK_STANDALONE_ASIO"):
        if node["kind"] == "NamespaceDecl" and node["name"] == "quorumlock":
            add(node, "", found)
    for node in next(declarations(INCLUDE, ["quorumlock/c.h"], "", "-xc", "-std=c11"))["inner"]:
        if node.get("name", "").startswith("ql_"):
            add(node, "", found)
    found.inline = demangled(found.inline)
    found.needed = demangled(found.needed) - found.inline
    return found
