"""Reads Markdown with markdown-it-py into plain values that a test can compare.

A block is one of:

    ("p", text)    ("h", level, text)    ("code", language, source)    ("html", source)
    ("quote", blocks)    ("item", number or None, blocks)    ("table", {(row, column): text})

A text is a list of `Character`. Lists appear only as their items, and thematic breaks are left out.
"""

import itertools
import typing

from markdown_it import MarkdownIt
from markdown_it.tree import SyntaxTreeNode

IMAGE = "\N{OBJECT REPLACEMENT CHARACTER}"
PARSER = MarkdownIt("commonmark").enable(["table", "strikethrough"])
HTML_STYLES = {"sup": "sup", "sub": "sub", "del": "s"}


class Character(typing.NamedTuple):
    """A line feed is a hard line break. A style is a tag name, ("a", url) or ("img", url, description)."""

    value: str
    styles: frozenset = frozenset()


def characters(string, styles=()):
    return [Character(value, frozenset(styles)) for value in string]


def plain(text):
    return "".join(character.value for character in text)


def collapse(text):
    """Trims the text, and reduces each run of whitespace to one unstyled space or line break."""
    collapsed = []
    for is_space, group in itertools.groupby(text, lambda character: character.value.isspace()):
        run = list(group)
        collapsed += characters("\n" if "\n" in plain(run) else " ") if is_space else run
    while collapsed and collapsed[-1].value.isspace():
        collapsed.pop()
    return list(itertools.dropwhile(lambda character: character.value.isspace(), collapsed))


def read(markdown):
    return read_blocks(SyntaxTreeNode(PARSER.parse(markdown)))


def read_blocks(parent):
    blocks = []
    for node in parent.children:
        match node.type:
            case "paragraph":
                blocks.append(("p", read_text(node)))
            case "heading":
                blocks.append(("h", int(node.tag[1]), read_text(node)))
            case "fence" | "code_block":
                blocks.append(("code", node.info, node.content.removesuffix("\n")))
            case "blockquote":
                blocks.append(("quote", read_blocks(node)))
            case "bullet_list":
                blocks += [("item", None, read_blocks(item)) for item in node.children]
            case "ordered_list":
                items = enumerate(node.children, node.attrs.get("start", 1))
                blocks += [("item", number, read_blocks(item)) for number, item in items]
            case "table":
                rows = enumerate(row for section in node.children for row in section.children)
                cells = {(y, x): read_text(cell) for y, row in rows for x, cell in enumerate(row.children)}
                blocks.append(("table", {slot: text for slot, text in cells.items() if text}))
            case "html_block":
                blocks.append(("html", node.content))
    return blocks


def read_text(node):
    text, styles = [], []
    for token in node.children[0].token.children:
        tag = token.content.strip("</>") if token.type == "html_inline" else None
        if token.nesting > 0:
            styles.append(("a", token.attrs["href"]) if token.tag == "a" else token.tag)
        elif token.nesting < 0:
            styles.pop()
        elif tag in HTML_STYLES and token.content == f"<{tag}>":
            styles.append(HTML_STYLES[tag])
        elif tag in HTML_STYLES and styles[-1:] == [HTML_STYLES[tag]]:
            styles.pop()
        elif token.type == "hardbreak" or (tag == "br" and node.type in {"th", "td"}):
            text += characters("\n")
        elif token.type == "softbreak":
            text += characters(" ")
        elif token.type == "image":
            description = "".join(child.content for child in token.children or [])
            text += characters(IMAGE, [*styles, ("img", token.attrs["src"], " ".join(description.split()))])
        else:
            own = {"text": [], "code_inline": ["code"], "html_inline": ["html"]}[token.type]
            text += characters(token.content, styles + own)
    return collapse(text)


def leaves(blocks):
    """The blocks that contain no others, in order."""
    for block in blocks:
        yield from leaves(block[-1]) if block[0] in {"quote", "item"} else [block]


def texts(blocks):
    for kind, *_, content in leaves(blocks):
        if kind == "table":
            yield from content.values()
        else:
            yield content if kind in {"p", "h"} else characters(content)
