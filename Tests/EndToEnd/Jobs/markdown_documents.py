"""Generates random HTML together with the blocks, as `markdown_reader` has them, that its Markdown must render to."""

import html
import itertools
import random
import re
import string

from markdown_reader import IMAGE, characters, collapse, plain

BASE = "http://docs.test/guide/"
WORDS = ["tea", "a", "B", "x2", "7", "é", "日本語", "snake_case"]
PUNCTUATION = [*string.punctuation, *"。「」—…“”«¿€©→😀", "\u3000語", "語\u3000", "e\u0301"]
MARKUP = [
    *["1984.", "1.", "2)", "# ", " #", "###", "- ", "+ ", "* ", "> ", "---", "===", "***", "___", "- - -", "```"],
    *["~~~", "**", "__", "~~", "``", "*a*", "_a_", "[a](b)", "![a](b)", "[a]: b", "]:", "[ ]", "\\*", "\\|", "| a |"],
    *["|-|", "-|-", ":-:", "--", "<b>", "</sup>", "<br>", "<div", "<!--", "<?", "<http://a.test>", "<a@b.test>"],
    *["&amp;", "&#35;", "&#x41;", "&copy", "amp;"],
]
SPACES = [" ", " ", " ", "\n", "\t", "    ", "\xa0"]
# By reference, the absolute URL as a renderer normalizes it.
URLS = {
    "a.html": BASE + "a.html",
    "../up#top": "http://docs.test/up#top",
    "/a b": "http://docs.test/a%20b",
    "f(x": BASE + "f(x",
    "f)_*x*_": BASE + "f)_*x*_",
    "?a=1&copy;=2&b": BASE + "?a=1&copy;=2&b",
    "?q=a|b`c": BASE + "?q=a%7Cb%60c",
    "?q=[a]:\\": BASE + "?q=%5Ba%5D:%5C",
    "//other.test/é": "http://other.test/%C3%A9",
    "mailto:a@b.test": "mailto:a@b.test",
}
STYLES = {"b": "strong", "strong": "strong", "i": "em", "em": "em", "s": "s", "del": "s"}
STYLES |= {"code": "code", "kbd": "code", "sup": "sup", "sub": "sub"}
CODE = ["x = 1", "```", "````", "~~~", "`", "\tif (a < b && c)", "    # note  ", "> a", "- b", "</pre>", "&amp;", "\\"]
BLANK_LINES = ["", "", "  ", "\t"]
LANGUAGES = ["", "", "sql", "c++", "objective-c"]
DEPTH_LIMIT = 8


def has_link(styles):
    return any(isinstance(style, tuple) for style in styles)


def join(parts):
    """Concatenates pairs of HTML and its expected characters or blocks."""
    parts = list(parts)
    return "".join(source for source, _ in parts), [value for _, values in parts for value in values]


def single_line(text):
    return [character._replace(value=" ") if character.value == "\n" else character for character in text]


def paragraphs(text):
    """Two consecutive `br` elements separate paragraphs."""
    ends = [0, *(match.end() for match in re.finditer(r"\n\s*\n", plain(text))), len(text)]
    return [("p", part) for start, end in itertools.pairwise(ends) if (part := collapse(text[start:end]))]


class Generator:
    """Each method returns HTML and what is expected of it. `styles` are those of the enclosing elements."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.pick, self.number = self.random.choice, self.random.randint

    def chance(self, probability):
        return self.random.random() < probability

    def several(self, make, *arguments, most=3):
        return [make(*arguments) for _ in range(self.number(1, most))]

    def token(self):
        return self.pick(self.pick([WORDS, WORDS, PUNCTUATION, PUNCTUATION, MARKUP, SPACES]))

    def split(self, text):
        """Escapes the text, and sometimes spreads it over several nodes."""
        cut = self.number(0, len(text))
        form = self.pick(["{}{}", "{}{}", "{}{}", "<span>{}</span>{}", "{}<!---->{}"])
        return form.format(html.escape(text[:cut], quote=False), html.escape(text[cut:], quote=False))

    def style(self, styles):
        """A start tag, its end tag, and the styles between them."""
        if self.chance(0.2) and not has_link(styles):
            reference = self.pick(list(URLS))
            return f'<a href="{html.escape(reference)}">', "</a>", styles | {("a", URLS[reference])}
        tag = self.pick(list(STYLES))
        return f"<{tag}>", f"</{tag}>", styles | {STYLES[tag]}

    def image(self, styles):
        reference, description = self.pick(list(URLS)), "".join(self.several(self.token)[self.number(0, 1) :])
        if self.chance(0.1):
            return '<img src="data:image/png;base64,AAAA" alt=dropped>', []
        image = "img", URLS[reference], " ".join(description.split())
        source = f'<img src="{html.escape(reference)}" alt="{html.escape(description)}">'
        return source, characters(IMAGE, styles - {"code"} | {image})

    def inline(self, styles, depth):
        if depth < 4 and self.chance(0.4):
            start, end, inner = self.style(styles)
            source, text = join(self.several(self.inline, inner, depth + 1, most=2))
            return start + source + end, text
        if self.chance(0.1):
            return "<br>", characters("\n")
        if self.chance(0.06):
            return self.image(styles)
        text = "".join(self.several(self.token))
        return self.split(text), characters(text.replace("\n", " "), styles)

    def text(self, styles, most=5):
        """Has at least one visible character."""
        while True:
            source, text = join(self.several(self.inline, styles, 0, most=most))
            if collapse(text):
                return source, text

    def paragraph(self, styles, _):
        source, text = self.text(styles)
        return self.pick(["<p>{}</p>", "<div>{}</div>"]).format(source), paragraphs(text)

    def heading(self, styles, _):
        (source, text), level = self.text(styles, most=3), self.number(1, 6)
        return f"<h{level}>{source}</h{level}>", [("h", level, collapse(single_line(text)))]

    def code(self, *_):
        lines = [self.pick(CODE)]
        if self.chance(0.7):
            lines += [*self.several(self.pick, CODE + BLANK_LINES), self.pick(CODE)]
        escaped, language = [self.split(line) if line else "" for line in lines], self.pick(LANGUAGES)
        divisions = "".join(f"<div>{line or '<br>'}</div>" for line in escaped)
        body = self.pick(["\n".join(escaped), "\n" + "\n".join(escaped) + "\n", "<br>".join(escaped), divisions])
        form = self.pick(["<pre{}>{}</pre>", "<pre><code{}>{}</code></pre>"])
        return form.format(language and f" class=language-{language}", body), [("code", language, "\n".join(lines))]

    def quote(self, styles, depth):
        source, blocks = self.blocks(styles, depth + 1)
        return f"<blockquote>{source}</blockquote>", [("quote", blocks)]

    def list(self, styles, depth):
        tag, start = self.pick([("ul", None), ("ul", None), ("ol", None), ("ol", self.pick([0, 1, 2, 9, 99, 1984]))])
        source, items = f"<{tag}>" if start is None else f"<ol start={start}>", []
        number = 1 if start is None else start
        for content, blocks in self.several(self.blocks, styles, depth + 1, most=3 if depth < 2 else 2):
            is_renumbered = tag == "ol" and self.chance(0.1)
            number = self.number(0, 12) if is_renumbered else number
            source += (f"<li value={number}>" if is_renumbered else "<li>") + content + self.pick(["</li>", ""])
            items.append(("item", number if tag == "ol" else None, blocks))
            number += 1
        return f"{source}</{tag}>", items

    def cell(self, styles):
        if self.chance(0.15):
            return "", []
        if self.chance(0.8):
            return self.text(styles, most=2)
        parts = self.several(self.text, styles, 2)
        return join((f"<p>{source}</p>", text + characters("\n")) for source, text in parts)

    def table(self, styles, _):
        """Tiles a grid with cells, of which the first row has at least two."""
        height, width, taken = self.number(1, 3), self.number(2, 4), set()
        source, rows = "<table>", []
        for y in range(height):
            source, row, tag = source + "<tr>", {}, "th" if y == 0 and self.chance(0.5) else "td"
            for x in (x for x in range(width) if (y, x) not in taken):
                free = len([*itertools.takewhile(lambda slot: slot not in taken, ((y, n) for n in range(x, width)))])
                across = self.number(1, min(free, width - 1)) if self.chance(0.3) else 1
                down = self.number(1, height - y) if self.chance(0.3) else 1
                taken.update(itertools.product(range(y, y + down), range(x, x + across)))
                content, text = self.cell(styles) if y or x else self.text(styles, most=2)
                spans = f" colspan={across}" * (across > 1) + f" rowspan={down}" * (down > 1)
                source += f"<{tag}{spans}>{content}" + self.pick([f"</{tag}>", ""])
                row |= {x: collapse(text)} if text else {}
            rows += [row] if row else []
        cells = {(y, x): text for y, row in enumerate(rows) for x, text in row.items()}
        return source + "</table>", [("table", cells)]

    def styled(self, styles, depth):
        """An inline element around blocks, as in a linked card or a deleted section."""
        start, end, inner = self.style(styles)
        if "code" in inner:
            return self.paragraph(styles, depth)
        source, blocks = self.block(inner, depth)
        return f"<div>{start}{source}{end}</div>", blocks

    def block(self, styles, depth):
        kinds = [self.paragraph] * 4 + [self.heading, self.code, self.table, self.styled]
        containers = [self.quote, self.list, self.list] if depth < DEPTH_LIMIT else []
        source, blocks = self.pick(kinds + containers)(styles, depth)
        return self.pick(["", "", "", "", "\n", "\n", "<hr>"]) + source, blocks

    def blocks(self, styles=frozenset(), depth=0):
        """May begin with text that has no element of its own, as list items usually do."""
        if self.chance(0.5):
            return join(self.several(self.block, styles, depth, most=2 if depth else 4))
        source, text = self.text(styles)
        rest = [self.block(styles, depth)] if self.chance(0.5) else []
        return join([(source, paragraphs(text)), *rest])
