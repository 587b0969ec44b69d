"""A comment gives the reason in words. A rule's number may follow it, but explains nothing alone."""

import re
import sys

import pytest
from project import ROOT, lacks, output_of

pytestmark = pytest.mark.ci

# In a test, the name gives the reason, and the number only lets a search find it.
CHECKED = re.compile(r"(lib|include|tools)/.*\.(h|cpp|lua)")
# Comment lines that follow each other are one comment. A comment after code stands alone.
COMMENT = re.compile(r"(?m)(?:^ *(?://|-- ).*\n)+|(?://| -- ).*|/\*(?s:.*?)\*/")
RULE = re.compile(r"[A-Z]\d{1,2}")
FILLERS = {"rule", "rules", "see", "also", "and", "or", "to"}


def lines_without_reason(source):
    """Returns the line of each comment that has nothing but the numbers of rules."""
    lines = []
    for comment in COMMENT.finditer(source):
        words = [word for word in re.findall(r"\w+", comment[0]) if word.lower() not in FILLERS]
        if words and all(map(RULE.fullmatch, words)):
            lines.append(source.count("\n", 0, comment.start()) + 1)
    return lines


@pytest.mark.parametrize("source, lines", [
    ("/// Rule A6\nvoid undo();\n", [1]),
    ("int a;\nint b;  ///< rule T5.\n", [2]),
    ("// See rules E8, H3 and H4.\n", [1]),
    ("// Rules\n// V1..V4\n", [1]),
    ("undo();  // (A6)\n// Why the next line is there.\n", [1]),
    ("/* Rule A6 */\n", [1]),
    ("-- Rule F4\nreturn 1  -- Rule N10\n", [1, 2]),
    ("undo();  // The key would block others (rule A6).\n", []),
    ("    // The key would block others.\n    // Rule A6.\n", []),
    ("//\nint A6;\n", []),
])
def test_a_comment_that_is_only_a_number_is_found(source, lines):
    assert lines_without_reason(source) == lines


def test_new_files_give_a_reason_with_each_rule():
    """Like the linters, this leaves out the files that version 0.2.0 had."""
    listed = output_of(sys.executable, ROOT / "tools/lint", "--list").splitlines()
    files = [name for name in listed if CHECKED.fullmatch(name)]
    if not files:
        lacks("the project's history")
    found = [f"{name}:{line}" for name in files for line in lines_without_reason((ROOT / name).read_text("utf-8"))]
    assert not found, "give the reason in words, before the rule's number:\n" + "\n".join(found)
