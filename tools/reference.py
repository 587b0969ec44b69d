"""Makes reference pages from the declarations and comments of the public interfaces, for tools/site.

C, C++ and TypeScript are read line by line: their formatters make that possible.
"""

import ast
import html
import re
import textwrap


def fenced(language, code):
    return f"```{language}\n{textwrap.dedent(code).strip(chr(10))}\n```\n\n"


def prose(lines, language=""):
    """A comment as Markdown. What is indented after an empty line is code."""
    text, code = "", []
    for line, before in zip([*lines, "."], ["", *lines]):
        if line.startswith("  ") and (code or not before.strip()) or code and not line.strip():
            code.append(line)
            continue
        if code:
            text += fenced(language, "\n".join(code))
            code = []
        parts = line.split("`")
        parts[::2] = [re.sub(r"([*\[])", r"\\\1", html.escape(part, quote=False)) for part in parts[::2]]
        text += "`".join(parts) + "\n"
    return text.removesuffix(".\n").strip() + "\n\n"


def table(rows):
    """Rows of (code, text). A row without code is a heading."""
    rows = [[" ".join(part.split()).replace("|", "\\|") for part in row] for row in rows]
    lines = [f"| `{code}` | {prose([text]).strip()} |\n" if code else f"| | **{text}** |\n" for code, text in rows]
    return "| | |\n|---|---|\n" + "".join(lines) + "\n" if lines else ""


def name_of(code):
    """The name that a declaration gives a function. Empty for operators and for anything else."""
    code = re.sub(r"\[\[.*?\]\]|\b(requires|decltype)\b", "", code)
    while re.search(r"<[^<>]*>", code):
        code = re.sub(r"<[^<>]*>", "", code)
    name = re.search(r"(\w+)\??\(", code.split(" = ")[0])
    return name.group(1) if name and not re.search(r"\boperator\b", code) else ""


def indexed(text):
    """Puts an index of the functions before the text, by the marks that entries() has left in it."""
    index, lines, heading = {}, [], ""
    for line in text.split("\n"):
        if title := re.match(r"#{2,3} (.*)", line):
            heading = title.group(1)
        elif mark := re.fullmatch(r"<!-- (methods|functions) (.*) -->", line):
            owner = heading if mark.group(1) == "methods" else "functions"
            line = ""
            for name in mark.group(2).split():
                if name not in index.setdefault(owner, {}):
                    index[owner][name] = re.sub(r"\W", "-", f"{owner}-{name}")
                    line += f'<a id="{index[owner][name]}"></a>'
        lines.append(line)
    rows = [f"| `{owner}` | " + ", ".join(f"[`{name}`](#{names[name]})" for name in sorted(names)) + " |\n"
            for owner, names in index.items()]
    return "| index | |\n|---|---|\n" + "".join(rows) + "\n" + "\n".join(lines)


def entries(functions, language, kind="methods"):
    """`functions`: (comment, declaration). One without a comment belongs to the one before."""
    together = []
    for comment, code in functions:
        if comment or not together:
            together.append((comment, [code]))
        else:
            together[-1][1].append(code)
    return "".join(f"<!-- {kind} {' '.join(map(name_of, code))} -->\n\n" + fenced(language, "\n".join(code)) +
                   prose(comment, language) for comment, code in together)


# ---- C, C++ and TypeScript ----

NOISE = re.compile(r"\s*(#.*|extern \"C\" \{|namespace [\w:]+ \{|\}  // namespace.*|\}|public:|friend .*"
                   r"|(class|struct|union) \w+;.*|//(?!/).*)")
TYPE = re.compile(r"(?:template <.*>\n)?(?:export |typedef )?(class|struct|enum class|enum|interface) "
                  r"(?:\[\[\w+\]\] )?([\w:]+(?:<\w+>)?)[^;{]*\{\n")


def declarations(lines, is_end):
    """Yields (comment, code). is_end(line, next line): a declaration may end there."""
    comment, code, depth = [], [], 0
    for line, following in zip(lines, [*lines[1:], ""]):
        if not code and (not line.strip() or NOISE.fullmatch(line)):
            comment = []
        elif not code and line.lstrip().startswith("///"):
            comment.append(re.sub(r"^\s*/// ?", "", line))
        else:
            code.append(line)
            bare = re.sub(r"//.*|\"(\\.|[^\"])*\"|'[^']*'", "", line).rstrip()
            depth += sum(map(bare.count, "({[")) - sum(map(bare.count, ")}]"))
            if depth == 0 and is_end(bare, following):
                yield comment, "\n".join(code)
                comment, code = [], []


def without_body(code):
    """What a caller sees of a function that is defined where it is declared."""
    if not code.endswith("}"):
        return code
    depth = 0
    for at in reversed(range(len(code))):
        depth += {"}": 1, "{": -1}.get(code[at], 0)
        if depth == 0:
            break
    return re.sub(r"\)( noexcept)?\s+: .*$", r")\1", code[:at].rstrip(), flags=re.DOTALL) + ";"


def is_function(code):
    while re.search(r"<[^<>]*>", code):
        code = re.sub(r"<[^<>]*>", "", code)
    return re.search(r"\w\??\(|operator", code.split(" = ")[0]) is not None


def values(lines, language):
    """Of an enum. In C, a comment in front of a value is for the whole group."""
    comment = []
    for line in lines:
        if group := re.match(r"\s*///? (.*)" if language == "c" else r"\s*// (.*)", line):
            yield "", group.group(1)
        elif text := re.match(r"\s*/// (.*)", line):
            comment.append(text.group(1))
        elif value := re.match(r"\s*(\w+)[^/]*(?:///< (.*))?", line):
            yield value.group(1), " ".join([*comment, value.group(2) or ""])
            comment = []


def members(lines, language, is_end):
    """Of a class: its enums, a table of the fields, then the functions."""
    enums, fields, functions = "", [], []
    for comment, code in declarations(lines, is_end):
        if re.match(r"\s*(private|protected):", code):
            break
        bare = re.sub(r"\s*///<.*", "", code)
        if enum := re.match(r"\s*enum class (\w+).*\n", code):
            enums += f"**{enum.group(1)}**\n\n{table(values(code[enum.end():].split(chr(10))[:-1], language))}"
        elif not comment and re.search(r"\)[\w ]* (override|final)\b", bare):
            continue  # The base class describes it.
        elif is_function(bare):
            functions.append((comment, without_body(bare)))
        elif "using " not in bare:
            fields.append((bare.strip().rstrip(";,"), " ".join([*comment, *re.findall(r"///< ?(.*)", code)])))
    return enums + table(fields) + entries(functions, language)


def interface(lines, language, level, is_end):
    text, functions = "", []
    for comment, code in declarations(lines, is_end):
        head = TYPE.match(code)
        if head and (comment or not code.startswith("template")):
            text += entries(functions, language, "functions") + f"{'#' * level} {head.group(2)}\n\n" + prose(comment, language)
            if base := re.search(r": public ([\w:]+)", head.group(0)):
                text += f"It also has the methods of `{base.group(1)}`.\n\n"
            functions = []
            body = code[head.end():].split("\n")[:-1]
            if head.group(1).startswith("enum"):
                text += table(values(body, language))
            else:
                text += members(body, language, (lambda *_: True) if language == "ts" else is_end)
        elif not head and not code.startswith("static_assert"):
            functions.append((comment, without_body(re.sub(r"\s*///<.*", "", code))))
    return text + entries(functions, language, "functions")


def cxx_end(line, _):
    return line.endswith((";", "}", ":"))


def with_introduction(lines, language, level):
    """The comment at the beginning of a file, and its declarations."""
    end = next(i for i, line in enumerate(lines) if not line.startswith("//"))
    first = [re.sub(r"^///? ?", "", line) for line in lines[:end]]
    return prose(first, language) + interface(lines[end:], language, level, cxx_end)


def without_macros(text):
    """Leaves out overloads that only warn, and the macros around them."""
    for pattern, replacement in (
            (r"^#ifdef __cpp_lib_format\n.*?^#endif\n", ""),
            (r"^#define [^\n]*\\\n(?:[^\n]*\\\n)*[^\n]*\n", ""),
            (r"^    // The same for temporaries.*?(?=^  private:)", ""),
            (r"^ *QUORUMLOCK_(MUST_USE|MISTAKE)\(.*?\)\n", ""),
            (r"QUORUMLOCK_WARN_IF_UNUSED |^inline namespace \w+ \{\n", "")):
        text = re.sub(pattern, replacement, text, flags=re.MULTILINE | re.DOTALL)
    return text


def without_internals(text: str) -> str:
    """Leaves out what is public only so that the library, the compiler or fmt can call it."""
    for pattern in (r"^namespace (detail|telemetry) \{\n([^\n]*\n\}$|.*?^\}  // namespace \1$)",
                    r"^template [^\n]*\n[^\n(]* detail::\w+\(.*?^\}",
                    r"^    explicit \w+\((detail::|std::coroutine_handle)[^\n]*\n",
                    r"^    /// Called by the service[^\n]*\n[^\n]*\n",
                    r"^inline [^\n]* to_string_view\([^\n]*\n",
                    r"^ *QUORUMLOCK_MUST_USE_VIRTUAL\n"):
        text = re.sub(pattern, "", text, flags=re.MULTILINE | re.DOTALL)
    return text


def cxx(path):
    """A header, with headings of level 3. The class that has the header's name comes first."""
    text = without_macros(without_internals(path.read_text(encoding="utf-8")))
    # Users must derive from a class with a protected pure function, so they need that section.
    text = re.sub(r"  protected:\n(?=((?!private:|\n\};).)*\) = 0;)", "", text, flags=re.DOTALL)
    first, *types = re.split(r"^(?=### )", with_introduction(text.split("\n"), "cpp", 3), flags=re.MULTILINE)
    name = f"### {path.stem.replace('_', '')}\n"
    return first + "".join(sorted(types, key=lambda each: not each.lower().startswith(name)))


def line_comments(text):
    """Turns /* these */ into /// in front of a declaration, and ///< after it."""
    def lines(match):
        inner = re.sub(r"^[ \t]*\*(?: |$)", "", match.group(2), flags=re.MULTILINE).strip()
        return "".join(f"{match.group(1)}/// {line}\n" for line in inner.split("\n"))
    text = re.sub(r"^/\* (clang-format \w+|---.*---) \*/\n", "", text, flags=re.MULTILINE)
    text = re.sub(r"^([ \t]*)/\*\*?\s(.*?)\s*\*/\n", lines, text, flags=re.MULTILINE | re.DOTALL)
    return re.sub(r"/\* (.*?) \*/$", r"///< \1", text, flags=re.MULTILINE).split("\n")


def c(path):
    return with_introduction(line_comments(path.read_text(encoding="utf-8")), "c", 2)


def typescript(path):
    lines = line_comments(path.read_text(encoding="utf-8"))
    return interface(lines, "ts", 3, lambda _, following: not following.strip())


# ---- Python ----

def docstring(node):
    text = ast.get_docstring(node) or ""
    text = re.sub(r"^(\w+): ", r"- `\1`: ", text, flags=re.MULTILINE)  # the parameters
    return text.split("\n")


def python(folder):
    """What the package exports."""
    imports, _, exported = (folder / "__init__.py").read_text(encoding="utf-8").partition("__all__")
    modules = re.findall(r"(?m)^from \.(\w+) import", imports)
    text = ""
    for module in sorted(modules, key=lambda each: {"_service": 0, "_lock": 1, "_errors": 3}.get(each, 2)):
        source = (folder / f"{module}.py").read_text(encoding="utf-8")
        lines = source.split("\n")

        def declaration(node):
            return textwrap.dedent("\n".join(lines[node.lineno - 1:max(node.lineno, node.body[0].lineno - 1)]))

        nodes = [node for node in ast.parse(source).body if f'"{getattr(node, "name", None)}"' in exported]
        for node in sorted(nodes, key=lambda each: each.name not in ("connect", "LockService", "Lock")):
            text += f"### {node.name}\n\n"
            if isinstance(node, ast.FunctionDef):
                text += entries([(docstring(node), declaration(node))], "python", "functions")
                continue
            fields = [lines[each.lineno - 1].partition("#:") for each in node.body if isinstance(each, ast.AnnAssign)]
            methods = [each for each in node.body if isinstance(each, (ast.FunctionDef, ast.AsyncFunctionDef))
                       and not each.name.startswith("_")]
            text += prose(docstring(node), "python") + table((code.strip(), what) for code, _, what in fields)
            text += entries([(docstring(each) if ast.get_docstring(each) else [], declaration(each))
                             for each in methods], "python")
    return text


# ---- the command, and the metrics ----

def command(text, known=""):
    """What a verb prints with --help, without the sections that are in `known`."""
    what, usage, rest = text.split("\n", 2)
    page = prose([what.partition(": ")[0] + "."]) + fenced("text", usage.removeprefix("Usage: "))
    for section in rest.strip("\n").split("\n\n"):
        name, _, lines = section.partition("\n")
        if section in known:
            continue
        if name not in ("Options:", "Positionals:", "Subcommands:"):
            page += fenced("text", section)
            continue
        rows = []
        for line in lines.split("\n"):
            if line.startswith(" " * 10):
                rows[-1][1] += " " + line.strip()
            else:
                option, _, meaning = line.strip().partition("  ")
                rows.append([option, meaning.strip()])
        page += table((re.sub(r":(INT|UINT|FLOAT|POSITIVE)\b", "", option), meaning) for option, meaning in rows
                      if option != "-h,--help")
    return page


def metrics(path):
    """What lib/telemetry/figures.h declares, by the names in Prometheus."""
    text = path.read_text(encoding="utf-8")
    declared = {member: rest for member, *rest in re.findall(
        r'(\w+)\{\s*"([\w.]+)",\s*"([^"]+)",\s*"([^"]+)"', text)}
    rows = []
    for members_, kind in re.findall(r'\{((?:&\w+,?\s*)+)\}\) \{\s*write\(\*one, "(\w+)"', text):
        for member in re.findall(r"\w+", members_):
            name, unit, meaning = declared.pop(member)
            name = name.replace(".", "_") + ("_seconds" if unit == "s" else "") + ("_total" if kind == "counter" else "")
            rows.append((name, f"{meaning} ({kind})"))
    assert rows and not declared, f"{path}: not understood: {declared}"
    return table(rows)
