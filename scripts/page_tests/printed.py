"""Finds `selfheal` commands in messages, Swift string literals, runbooks and templates."""

import html
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import yaml  # type: ignore

# It replaces an interpolation.
VALUE = "§"
# A command follows a quote, a colon, a prompt, "run" or the like, or begins a line.
START = re.compile(r"(?:^[ \t#]*|(['`])|(?:[:|$]|\b(?:[Rr]un|[Uu]se|[Ss]ee|with|env)) +)(?=selfheal [-a-z§])", re.M)
# Without quotes around it, it ends with its clause or at a shell operator.
UNQUOTED = re.compile(
    r"""(?:"[^"\n]*"|'[^'\n]*'|\(or --[\w-]+\)|(?!(?<! )[.,;](?:\s|$)| [>|#(]\s| \((?!or --)|  )[^\n)])*"""
)
LITERAL = re.compile(r'//.*|(#*)("""|")|[()]')


@dataclass(frozen=True)
class Command:
    text: str
    # A quoted command may be only a name in a sentence, and then has no arguments.
    is_quoted: bool


def commands(text: str) -> Iterator[Command]:
    for start in START.finditer(text):
        pattern = re.compile(rf"[^{start[1]}>]*") if start[1] else UNQUOTED
        if found := pattern.match(text, start.end()):
            yield Command(found[0].strip(), bool(start[1]))


class SwiftLiterals:
    """The string literals of a source, by offset. Literals with `+` between them are joined."""

    def __init__(self, source: str) -> None:
        self.source = source
        self.texts: dict[int, str] = {}
        self.read_code(0)

    def read_code(self, position: int, is_interpolation: bool = False) -> int:
        depth, first, end = 0, 0, None
        while token := LITERAL.search(self.source, position):
            position = token.end()
            if token[2]:
                if end is None or self.source[end : token.start()].strip() != "+":
                    first = position
                text, position = self.read_literal(position, token[1], token[2])
                end = position
                if re.compile(r'\s*\+\s*[^\s"#]').match(self.source, end):
                    text += VALUE
                self.texts[first] = self.texts.get(first, "") + text
            depth += {"(": 1, ")": -1}.get(token[0], 0)
            if is_interpolation and depth < 0:
                break
        return position

    def read_literal(self, position: int, hashes: str, quotes: str) -> tuple[str, int]:
        text = ""
        # A quote in a regular expression starts no literal, so a line's end limits the damage.
        special = re.compile(rf"\\{hashes}(\n *|.)|{quotes}{hashes}" + (r"|\n" if quotes == '"' else ""))
        while token := special.search(self.source, position):
            text += self.source[position : token.start()]
            position = token.end()
            if token[1] is None:
                break
            if token[1] == "(":
                position = self.read_code(position, is_interpolation=True)
            text += {"(": VALUE, "n": "\n", "\n": ""}.get(token[1][0], token[1])
        return text, position


def texts(path: Path) -> Iterator[tuple[int, str]]:
    """Yields the texts of a file, each with the line on which it begins."""
    source = path.read_text(errors="replace")
    if "selfheal " not in source:
        return
    if path.suffix == ".swift":
        for offset, text in SwiftLiterals(source).texts.items():
            yield source.count("\n", 0, offset) + 1, text
        return
    if path.suffix == ".yaml":
        expression = re.compile(r"\$\{\{.*?\}\}", re.DOTALL)
        for token in yaml.scan(source, yaml.CSafeLoader):
            if isinstance(token, yaml.ScalarToken):
                yield token.start_mark.line + 1, expression.sub(VALUE, token.value)
                for code in expression.findall(token.value):
                    for text in SwiftLiterals(code.replace("'", '"')).texts.values():
                        yield token.start_mark.line + 1, text
    for number, line in enumerate(source.splitlines(), 1):
        if path.suffix == ".mustache":
            line = re.sub(r"</?code>", "`", re.sub(r"\{\{.*?\}\}", VALUE, line))
            line = html.unescape(re.sub(r"<.*?>", "\n", line))
        yield number, line.partition("# ")[2] if path.suffix == ".yaml" else line
