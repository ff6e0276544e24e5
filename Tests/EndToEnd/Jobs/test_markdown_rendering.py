"""`::markdown`, judged by what an independent CommonMark parser renders from it."""

import pytest
from harness import Site, ignareo, results, write
from markdown_documents import BASE, Generator
from markdown_reader import PARSER, Character, plain, read, texts

DOCUMENTS = 1_500
# CommonMark's flanking rules cannot express these everywhere.
COSMETIC = {"strong", "em"}


def table(*rows):
    head, *body = ("".join(f"<td>{cell}</td>" for cell in row) for row in rows)
    head, body = head.replace("td>", "th>"), "".join(f"<tr>{row}</tr>" for row in body)
    return f"<table><thead><tr>{head}</tr></thead><tbody>{body}</tbody></table>"


# Inputs that other converters get wrong, and the HTML that their Markdown must render to.
PITFALLS = {
    "superscript": ("10<sup>6</sup>", "<p>10<sup>6</sup></p>"),
    "pipe in a cell": ("<table><tr><th>a</th><th>b</th><tr><td>c|d</td><td>e</td></table>", table("ab", ["c|d", "e"])),
    "rowspan": (
        "<table><tr><th>a</th><th>b</th><tr><td rowspan=2>c</td><td>d</td><tr><td>e</td></table>",
        table("ab", "cd", ["", "e"]),
    ),
    "omitted end tags": ("<table><tr><th>a<th>b<tr><td>c<td>d</table>", table("ab", "cd")),
    "backticks in pre": ("<pre>a\n```\nb</pre><p>c", "<pre><code>a\n```\nb\n</code></pre><p>c</p>"),
    "code lines as divs": ("<pre><div>if a:</div><div>    b</div></pre>", "<pre><code>if a:\n    b\n</code></pre>"),
    "text like a block": ("<p># a<p>1984. b", "<p># a</p><p>1984. b</p>"),
    "text like a span": ("&lt;b&gt; and 2*3*4", "<p>&lt;b&gt; and 2*3*4</p>"),
    "list start": ("<ol start=9><li>a<li>b</ol>", '<ol start="9"><li>a</li><li>b</li></ol>'),
    "space in a link": ("<a href='a b.html'>c</a>", f'<p><a href="{BASE}a%20b.html">c</a></p>'),
    "data image": ("a <img src='data:image/png;base64,AAAA' alt=b> c", "<p>a c</p>"),
    "deep nesting": (f"a{'<div>' * 600}b{'</div>' * 600}c", "<p>a</p><p>b</p><p>c</p>"),
}

# Neighbors that are too rare for the random documents. Each character of the text has the styles at its index.
ADJACENT_SPANS = {
    "<b>a</b><i><b>b</b></i>": ("ab", [{"strong"}, {"strong", "em"}]),
    "<i><b>.</b></i><b><i>.</i></b>": ("..", [{"strong", "em"}, {"strong", "em"}]),
    "<b><code>a</code></b><code>b</code>": ("ab", [{"strong", "code"}, {"code"}]),
    "a<a href=u><code>]:</code></a>": ("a]:", [set(), *[{("a", BASE + "u"), "code"}] * 2]),
}


def convert(bodies):
    headers = {"Content-Type": "text/html; charset=utf-8"}
    start = f"<!doctype html><base href={BASE}><body>"
    site = Site(lambda request: (200, start + bodies[int(request.path[1:])], headers))
    write("urls.txt", [f"{site.url}/{index}" for index in range(len(bodies))])
    done = ignareo("run", "urls.txt", "--extract", "md=body::markdown")
    assert done.returncode == 0, done.stderr
    return [row["value"]["md"] for row in results(done.stdout)]


def outline(blocks):
    """The blocks without their styles."""
    return [(kind, *details, outline_of(kind, content)) for kind, *details, content in blocks]


def outline_of(kind, content):
    if kind == "table":
        return {slot: plain(text) for slot, text in content.items()}
    if kind in {"quote", "item"}:
        return outline(content)
    return plain(content) if kind in {"p", "h"} else content


def optional_styles(text, character):
    """A paragraph that begins with a link around the code `]:` would be a link reference definition."""
    links = {style for style in text[0].styles & character.styles if style[0] == "a"}
    return COSMETIC | {"code"} if links and "code" in character.styles and "]:" in plain(text) else COSMETIC


def difference(expected, rendered):
    if outline(rendered) != outline(expected):
        return f"rendered {outline(rendered)}\nexpected {outline(expected)}"
    for wanted, found in zip(texts(expected), texts(rendered), strict=True):
        for index, (source, output) in enumerate(zip(wanted, found, strict=True)):
            gained, lost = output.styles - source.styles, source.styles - output.styles
            if gained or (lost and lost - optional_styles(wanted, source)):
                return f"gained {set(gained)} and lost {set(lost)} at index {index} of {plain(wanted)!r}"
    return None


def count(style, documents):
    return sum(style in character.styles for blocks in documents for text in texts(blocks) for character in text)


@pytest.mark.parametrize(("body", "expected"), PITFALLS.values(), ids=PITFALLS)
def test_a_pitfall_renders_like_its_source(body, expected):
    [markdown] = convert([body])
    assert PARSER.render(markdown).replace(">\n", ">") == expected


@pytest.mark.parametrize("body", ADJACENT_SPANS)
def test_adjacent_spans_keep_their_text_and_styles(body):
    [markdown] = convert([body])
    expected = [("p", list(map(Character, *ADJACENT_SPANS[body])))]
    assert difference(expected, read(markdown)) is None, markdown


def test_random_documents_render_like_their_sources():
    bodies, expected = zip(*(Generator(seed).blocks() for seed in range(DOCUMENTS)), strict=True)
    outputs = convert(bodies)
    rendered = [read(markdown) for markdown in outputs]
    failures = [
        f"seed {seed}: {bodies[seed]!r}\nMarkdown {outputs[seed]!r}\n{message}"
        for seed in range(DOCUMENTS)
        if (message := difference(expected[seed], rendered[seed]))
    ]
    assert not failures, f"{len(failures)} documents differ; the shortest is {min(failures, key=len)}"
    for style in COSMETIC:
        assert count(style, rendered) > count(style, expected) / 2
