"""A server parses the same data from a template as from curl, whose caller encodes each cell by hand."""

import csv
import email
import json
import shlex
import subprocess
import urllib.parse

import pytest
from harness import TIMEOUT_S, Site, ignareo, write

CELLS = [
    "plain",
    'The "final" draft',
    "C:\\new\\table\\",
    "a;admin=1",
    "x;type=text/html;filename=y",
    '","admin":true,"x":"',
    "a&b=c+d #e",
    "100% 'sure'",
    "@note.txt",
    "<note.txt",
    "Zoë 小野 😀",
    "{{n}}",
    "a, b: [c]",
]
# The template, and curl's options if they differ. For curl, a marker says how to encode the cell.
TEMPLATES = [
    ("-d a=PERCENT -d b=1", None),
    ("--data-raw 'a=PERCENT&b=PERCENT'", None),
    ("--data-urlencode a=TEXT", None),
    ("""-d a=1 --data-urlencode 'payload={"text": "ESCAPED"}'""", None),
    ("-G -d q=PERCENT", None),
    ("-G --data-urlencode q=TEXT", None),
    ("""--json '{"a":"ESCAPED"}'""", None),
    ("""-X PUT --json '[{"a":["<ESCAPED>",1]}]'""", None),
    ("""-H 'Content-Type: application/json' -d '{"a":"\\"ESCAPED\\""}'""", None),
    ("-H 'Content-Type: text/plain' --data-raw TEXT", None),
    ("-F a=TEXT", "--form-string a=TEXT"),
    ("-F f=@note.txt -F 'a=[TEXT]'", "-F f=@note.txt --form-string 'a=[TEXT]'"),
    ("""-F 'f=@note.txt;filename="QUOTED"'""", None),
    ("""-F 'm={"t":"TEXT"};type=application/json'""", "-F 'm=<part;type=application/json'"),
    ("""-F f=@note.txt -F 'm={"t":"TEXT"};type=a/b+json'""", "-F f=@note.txt -F 'm=<part;type=a/b+json'"),
    ("""-F 'm={"t":"TEXT"}' -F f=@note.txt""", "-F 'm=<part' -F f=@note.txt"),
    ("""--form-string 'm=["ESCAPED", {"b": "ESCAPED"}]'""", None),
    ("-b 'a=PERCENT; b=1'", None),
    ("-H 'Cookie: b=1; a=PERCENT'", None),
    ("-H 'X-Note: TEXT'", None),
    ("-u ann:TEXT", None),
]
ENCODINGS = {
    "TEXT": str,
    "PERCENT": urllib.parse.quote,
    "ESCAPED": lambda cell: json.dumps(cell, ensure_ascii=False)[1:-1],
    "QUOTED": lambda cell: cell.replace("\\", "\\\\").replace('"', '\\"'),
}


def filled(options, encode):
    words = shlex.split(options)
    for marker in ENCODINGS:
        words = [word.replace(marker, encode(marker)) for word in words]
    return words


def json_or_bytes(content):
    try:
        return json.loads(content)
    except ValueError:
        return content


def body(request):
    kind = request.headers.get("content-type", "")
    if "urlencoded" in kind:
        return urllib.parse.parse_qsl(request.body.decode())
    if "multipart" not in kind:
        return json_or_bytes(request.body)
    parts = email.message_from_bytes(f"Content-Type: {kind}\r\n\r\n".encode() + request.body).get_payload()
    return [(list(part.raw_items()), json_or_bytes(part.get_payload(decode=True))) for part in parts]


def parsed(site):
    """Cookies are decoded as PHP and Express do."""
    return {
        request.path.partition("?")[0]: (
            request.method,
            urllib.parse.parse_qsl(request.path.partition("?")[2]),
            [urllib.parse.unquote(pair) for pair in request.headers.get("cookie", "").split(";")],
            [request.headers.get(name) for name in ("authorization", "x-note")],
            body(request),
        )
        for request in site.requests
    }


def run(words, cells):
    with open("in.csv", "w", newline="") as file:
        csv.writer(file).writerows([("n", "cell"), *enumerate(cells)])
    site = Site()
    return site, ignareo("run", "in.csv", "--curl", shlex.join(["curl", site.url + "/{{n}}", *words]))


@pytest.mark.parametrize(("template", "options"), TEMPLATES)
def test_a_server_parses_what_curl_would_send(template, options):
    write("note.txt", ["note"])
    reference = Site()
    for number, cell in enumerate(CELLS):
        write("part", [json.dumps({"t": cell})])
        words = filled(options or template, lambda marker, cell=cell: ENCODINGS[marker](cell))
        command = ["curl", "--noproxy", "*", f"{reference.url}/{number}", *words]
        subprocess.run(command, check=True, capture_output=True, timeout=TIMEOUT_S)
    site, done = run(filled(template, lambda _: "{{cell}}"), CELLS)
    assert done.returncode == 0, done.stderr
    assert parsed(site) == parsed(reference)


@pytest.mark.parametrize(
    ("field", "cell", "value"),
    [
        ("{{cell}}", "TRUE", True),
        ("{{cell}}", "", None),
        ("[{{cell}}]", "1,2", [1, 2]),
        ('"{{cell|raw}}"', "\\n", "\n"),
    ],
)
def test_a_cell_may_be_json_itself(field, cell, value):
    site, _ = run(["-F", f'm={{"a":{field} }}'], [cell])
    assert body(site.requests[0])[0][1] == {"a": value}


def test_a_cookie_may_be_json():
    site, _ = run(["-b", 'a={"t":"{{cell}}"}'], ['"x"; b=1'])
    assert [json.loads(pair[2:]) for pair in site.requests[0].headers["cookie"].split(";")] == [{"t": '"x"; b=1'}]


def test_a_cell_cannot_add_a_member():
    site, done = run(["-F", 'm={"a":{{cell}} }'], ['1,"admin":true'])
    assert "is not JSON" in done.stderr
    assert not site.requests


@pytest.mark.parametrize(
    ("prefix", "cell"), [("a=", "s%3Ax+/=="), ("a=", '"ajax:1"'), ("a=", '{"b":1}'), ("", "a=1; b=2")]
)
def test_cookies_from_a_browser_are_sent_unchanged(prefix, cell):
    site, _ = run(["-b", prefix + "{{cell}}"], [cell])
    assert site.requests[0].headers["cookie"] == prefix + cell
