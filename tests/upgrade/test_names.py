"""Every public C++ name of the released versions is still there, and fields are in the same order.

clang reads the headers of each version.
"""

import json
import re
import shutil

import pytest
import releases
from project import ROOT, lacks, output_of

pytestmark = [pytest.mark.ci, pytest.mark.full_weekly]
# What version 0.2.0 removed and cannot come back. The changelog says what to do instead.
GONE = {
    "0.1.0": {"AcquireOptions::stop",  # with QUORUMLOCK_COMPAT_0_1 only
              "testing::NodeProbe::transfer"},
}
# Their deprecated fields come last, because 0.2.0 had other fields in those places.
REORDERED = {"0.1.0": {"nodes::Abilities", "testing::Cannot"}}
SCOPES = {"NamespaceDecl", "CXXRecordDecl", "EnumDecl", "ClassTemplateSpecializationDecl"}
TEMPLATES = {"ClassTemplateDecl", "FunctionTemplateDecl", "TypeAliasTemplateDecl"}
NAMED = {"FieldDecl", "VarDecl", "CXXMethodDecl", "CXXConversionDecl", "FunctionDecl", "EnumConstantDecl",
         "TypeAliasDecl"}


class Interface:
    def __init__(self, include):
        self.names, self.aliases, self.fields, self.bases = set(), {}, {}, {}
        headers = [path.relative_to(include) for path in sorted(include.rglob("*.h"))]
        text = "".join(f"#include <{header}>\n" for header in headers
                       if not re.search(r"detail/|asio|conformance(\.h|/(?!provider))", str(header)))
        dump = output_of("clang++", "-std=c++20", "-w", "-fsyntax-only", f"-I{include}", "-xc++", "-",
                         "-Xclang", "-ast-dump=json", "-Xclang", "-ast-dump-filter=quorumlock", input=text)
        for part in re.findall(r"^\{$.*?^\}$", dump, re.MULTILINE | re.DOTALL):
            namespace = json.loads(part)
            if namespace["kind"] == "NamespaceDecl" and namespace["name"] == "quorumlock":
                self.read(namespace, "")

    def read(self, scope, prefix):
        is_visible = scope.get("tagUsed") != "class"
        for base in scope.get("bases", []):
            if base["access"] == "public":
                self.bases.setdefault(prefix[:-2], []).append(base["type"]["qualType"].removeprefix("quorumlock::"))
        for node in scope.get("inner", []):
            kind, name = node["kind"], node.get("name", "")
            if kind == "AccessSpecDecl":
                is_visible = node["access"] != "private"
            if not is_visible or node.get("isImplicit") or re.fullmatch(r"detail|conformance|telemetry|gmock.*", name):
                continue
            if kind == "ClassTemplateDecl":
                self.read(next(each for each in node["inner"] if each["kind"] == "CXXRecordDecl"), f"{prefix}{name}::")
            elif kind in SCOPES and "parentDeclContextId" not in node:
                self.read(node, f"{prefix}{name}::" if name else prefix)
            if name and kind in SCOPES | TEMPLATES | NAMED and "<" not in name[8:] and "parentDeclContextId" not in node:
                self.names.add(prefix + name)
            if kind == "FieldDecl" and name:
                self.fields.setdefault(prefix[:-2], []).append(name)
            if kind == "TypeAliasDecl":
                self.aliases[prefix + name] = node["type"]["qualType"].removeprefix("quorumlock::")

    def has(self, name):
        scope, _, member = name.rpartition("::")
        others = [self.aliases.get(scope), *self.bases.get(scope, [])]
        return name in self.names or any(f"{other}::{member}" in self.names for other in others)


def findings(version, old, new):
    assert {"Lock::held", "AcquireOptions::ttl", "Errc::lost", "Result::error"} <= old.names, "headers not understood"
    for name in sorted(old.names - GONE.get(version, set())):
        if not new.has(name):
            yield f"{name} of {version} is gone"
    for struct, fields in old.fields.items():
        now = [name for name in new.fields.get(struct, []) if name in fields]
        if now != [name for name in fields if name in now] and struct not in REORDERED.get(version, ()):
            yield f"the fields of {struct} are not in the order of {version}"


@pytest.fixture(scope="module")
def today():
    if not shutil.which("clang++"):
        lacks("clang++")
    return Interface(ROOT / "include")


@pytest.mark.parametrize("version", releases.each_of(*releases.COMMITS))
def test_every_released_name_is_still_there(version, today):
    assert not list(findings(version, Interface(releases.sources(version) / "include"), today))
