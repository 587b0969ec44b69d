"""Makes the reference of Java and .NET from their public declarations and doc comments, for tools/site.

The sources are read line by line. Indentation says to which type a member belongs.
"""

import html
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import reference

TYPE = re.compile(r"(?:[a-z]+ )*?(class|interface|enum|record|struct) (\w+)")
WIDTH = 80
FIRST = ("LockService", "LockHandle")
# What the tags of Javadoc and of XML comments are in Markdown.
TAGS = (
    (r"(?s)<pre>\{@code\n(.*?)\}</pre>", ""),  # The guide has the examples.
    (r"\{@(?:code|link) #?([^}]*)\}", r"`\1`"),
    (r"(?m)^@param (\S+) ", r"\n- `\1`: "),
    (r"(?m)^@throws (\S+) ", r"\n- Throws `\1`: "),
    (r'<(?:type)?param name="(\w+)">', r"\n- `\1`: "),
    (r'<exception cref="([^"]+)">', r"\n- Throws `\1`: "),
    (r"<returns>", "\n- Returns: "),
    (r'<(?:see|paramref) \w+="([^"]+)"/>', r"`\1`"),
    (r"<inheritdoc[^>]*>", "See the interface or base class."),
    (r"</?c>", "`"),
    (r"<p>|</?summary>|</(?:param|typeparam|exception|returns)>", ""),
)


@dataclass
class Type:
    kind: str
    is_public: bool
    head: str = ""
    comment: list[str] = field(default_factory=list)
    members: list[tuple[list[str], str]] = field(default_factory=list)


def markdown(comment: list[str]) -> list[str]:
    text = "\n".join(comment)
    for tag, replacement in TAGS:
        text = re.sub(tag, replacement, text)
    return html.unescape(text).strip().split("\n")


def statements(path: Path) -> Iterator[tuple[int, list[str], str]]:
    """Yields the indentation, the doc comment and the code of each statement, without annotations."""
    comment: list[str] = []
    code: list[str] = []
    for line in reference.line_comments(path.read_text(encoding="utf-8")):
        bare = line.strip()
        if not code and bare.startswith("///"):
            comment.append(bare[4:])
        elif code or bare and not bare.startswith(("//", "@", "[", "#")):
            code.append(line)
            text = re.sub(r"\"(\\.|[^\"])*\"|'(\\.|[^'])'|//.*", "", "\n".join(code))
            if text.count("(") <= text.count(")") or text.rstrip().endswith(("{", ";")):
                yield len(code[0]) - len(code[0].lstrip()), comment, " ".join(each.strip() for each in code)
                comment, code = [], []


def signature(code: str) -> str:
    return re.split(r" =>| \{(?! get;)|(?<=\}) =|;$", code)[0].removeprefix("public ").replace("async ", "")


def wrapped(declaration: str) -> str:
    """A declaration that is too wide for the page gets a line for each parameter."""
    if len(declaration) <= WIDTH:
        return declaration
    head, _, parameters = declaration.partition("(")
    text, depth = f"{head}(\n    ", 0
    for part in parameters.split(", "):
        depth += sum(map(part.count, "<(")) - sum(map(part.count, ">)"))
        text += part + (", " if depth else ",\n    ")
    return text.rstrip(", \n")


def read(path: Path, types: dict[str, Type]) -> None:
    """Adds the types of a file. The parts of a partial class are joined."""
    around: list[tuple[int, str]] = []
    for indent, comment, code in statements(path):
        if code == "{":
            continue
        around = [each for each in around if each[0] < indent]
        outer = types[around[-1][1]] if around else None
        if head := TYPE.match(code):
            name = f"{around[-1][1]}.{head[2]}" if around else head[2]
            is_public = code.startswith("public ") and (outer is None or outer.is_public)
            found = types.setdefault(name, Type(head[1], is_public))
            if comment or not found.head:
                found.head, found.comment = signature(code), comment
            around.append((indent, name))
        elif outer and indent == around[-1][0] + 4:
            implicitly_public = comment and outer.kind in ("interface", "enum")
            if implicitly_public or code.startswith(("public ", "protected ")):
                outer.members.append((comment, code.rstrip(",") if outer.kind == "enum" else signature(code)))


def interface(paths: Iterable[Path], language: str) -> str:
    """The public types of these files, with headings of level 3."""
    types: dict[str, Type] = {}
    for path in sorted(paths, key=lambda each: (not each.name.startswith(FIRST), each.name.split(".")[:-1])):
        read(path, types)
    text = ""
    for name in [*FIRST, *sorted(types.keys() - set(FIRST))]:
        found = types[name]
        if not found.is_public:
            continue
        members = [(markdown(comment), code) for comment, code in found.members]
        text += f"### {name}\n\n{reference.fenced(language, found.head)}{reference.prose(markdown(found.comment))}"
        text += reference.table((code, " ".join(comment)) for comment, code in members if "(" not in code)
        text += reference.entries([(comment, wrapped(code)) for comment, code in members if "(" in code], language)
    return text
