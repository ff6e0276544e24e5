"""`--curl` and curl's options, compared with what curl sends."""

import pathlib
import shlex
import subprocess
import urllib.parse

import pytest
from harness import TIMEOUT_S, Site, ignareo, write

OPTIONS = [
    "-d a=1 -d 'b=x y' -u 'ann:se:cret' -b 'a=1; b=2'",
    "-d @note.txt -X PATCH",
    "-d ''",
    """-d '{"a": {"b":1}}' -H 'content-type: application/json'""",
    "--data-binary @'a b.png'",
    "-F a=1 -F 'f=@a b.png' -F z=2 -F a=3",
    "-F 'f=@note.txt;type=text/csv;filename=x.csv' -F 't=<note.txt' -F 'j={};type=application/json' -F e=@empty",
    """-F 'a="x;type=y"' -F 'f=@"note.txt"'""",
    "-F only=field",
    "-T 'a b.png'",
    "-T empty -X POST",
]
CHROME = r"""curl 'URL/a?f\[x\]=1' \
  -H 'accept: application/json' -H 'x-empty;' \
  -H 'content-type: application/json' \
  -b 'sid=1; t=2' \
  -H 'sec-ch-ua: "Chromium";v="140"' \
  --data-raw $'{"a":"it\'s é\u0021\\n"}' --insecure"""
FIREFOX = r"""curl 'URL/a?f[x]=1' --globoff --compressed -X POST -H 'User-Agent: Mozilla/5.0' \
  -H 'Accept-Encoding: gzip, deflate, br, zstd' -H 'Connection: keep-alive' -H 'TE: trailers' \
  --data-raw $'@a\041\xff\r\n'"""
SAFARI = r"""curl 'URL/a' \
-X 'POST' \
-H 'Content-Length: 3' \
-H 'Host: HOST' \
-H 'Cookie: a=1' \
--data 'a=1'"""
COMMANDS = [
    CHROME,
    FIREFOX,
    SAFARI,
    """curl -sSLXPUT --url "URL/\\$a" --json '{"a":1}' -A me -e http://a.example/ --oauth2-bearer t""",
    "curl -G 'URL/?a=1' -d b=2 --data-urlencode 'q=a b'",
    "curl URL --data-urlencode 'q=a &é' --data-urlencode n@note.txt -H Content-Type:",
    "curl URL --form-string a=@note.txt",
    "curl URL/named -T note.txt",
    "curl URL -T ./note.txt",
]


@pytest.fixture(autouse=True)
def files(directory):
    write("note.txt", ["a=1", "&b=2"])
    write("empty", [])
    pathlib.Path("a b.png").write_bytes(bytes(range(256)) * 2000)


def essence(request):
    """Without the multipart boundary and each client's default headers."""
    boundary = request.headers.get("content-type", "").partition("boundary=")[2] or "no boundary"
    headers = {
        name.rstrip(":"): value.replace(boundary, "")
        for name, value in request.headers.items()
        if name not in ("content-length", "accept-encoding", "connection", "expect")
        and not value.startswith(("curl/", "ignareo", "*/*"))
    }
    return request.method, request.path, headers, request.body.replace(boundary.encode(), b"")


def compare(site, command, *words):
    bash = ["bash", "-c", f"{command} --noproxy '*' -H Expect:"]
    subprocess.run(bash, check=True, capture_output=True, timeout=TIMEOUT_S)
    done = ignareo("run", *words)
    assert done.returncode == 0, done.stderr
    expected, sent = map(essence, site.requests)
    assert sent == expected


@pytest.mark.parametrize("options", OPTIONS)
def test_flags_send_what_curl_sends(options):
    site = Site()
    compare(site, f"curl {site.url}/in/ {options}", site.url + "/in/", *shlex.split(options))


@pytest.mark.parametrize("command", COMMANDS)
def test_a_command_sends_what_curl_sends(command):
    site = Site()
    command = command.replace("URL", site.url).replace("HOST", site.url[7:])
    compare(site, command, "--curl", "@" + write("command", [command]))


def send(options, cell, *flags):
    site = Site()
    rows = write("in.csv", ["a=@;,n", '"' + cell.replace('"', '""') + '",7'])
    done = ignareo("run", rows, "--curl", f"curl {site.url} " + options.replace("CELL", "{{a=@;}}"), *flags)
    assert done.returncode == 0, done.stderr
    return site.requests[0]


@pytest.mark.parametrize("cell", ["@note.txt", "<note.txt", 'a&b=+"\\;type=x/y'])
def test_a_cell_is_data(cell):
    assert send("-d 'CELL'", cell).body == cell.encode()
    assert urllib.parse.parse_qs(send("-d 'x=CELL&n={{n}}'", cell).body.decode()) == {"x": [cell], "n": ["7"]}
    assert f'name="x"\r\n\r\n{cell}\r\n'.encode() in send("-F 'x=CELL'", cell).body
    assert send("""--json '{"x":"CELL"}'""", cell).json == {"x": cell}


def test_an_unquoted_cell_in_json_keeps_its_type():
    assert send("""--json '{"x":CELL,"n":{{n}}}'""", "true").json == {"x": True, "n": 7}


def test_a_body_flag_keeps_the_method_and_type_of_the_template():
    request = send("-X PUT -H 'content-type: text/plain' -b old=1", "", "-d", "n={{n}}", "-b", "new=1")
    assert (request.method, request.body) == ("PUT", b"n=7")
    assert (request.headers["content-type"], request.headers["cookie"]) == ("text/plain", "new=1")


@pytest.mark.parametrize(
    ("options", "advice"),
    [
        ("; touch ran", "no shell runs"),
        ('-d "$(touch ran)"', "no shell runs"),
        ('-H "Authorization: $TOKEN"', "--secret"),
        ('-H ^"a: b^"', "(bash)"),
        ("-d 'a", "never closed"),
        ("-o out", "--save"),
        ("--ntlm", "not supported"),
        ("-u ann", "USER:PASSWORD"),
        ("-b note.txt", "not the name of a file"),
        ("-d a -T note.txt", "one body"),
        ("""--json '{"{{a}}":1}'""", "only in values"),
        (r"""-H Content-Type:multipart/form-data -d $'--b\r\nC: f; filename="a"\r\n\r\n\r\n--b--'""", "NAME=@FILE"),
    ],
)
def test_what_cannot_be_reproduced_is_refused(options, advice):
    site = Site()
    done = ignareo("run", "--curl", f"curl {site.url} {options}")
    assert (done.returncode, advice in done.stderr, site.requests) == (2, True, []), done.stderr
    assert not pathlib.Path("ran").exists()


@pytest.mark.parametrize("has_rows", [False, True])
def test_arg_overrides_the_command(has_rows):
    production, staging = Site(), Site()
    rows = [write("in.csv", ["name,n", "a,1"]), "-H", "X-Name: {{name}}"] if has_rows else []
    command = rf"curl {production.url}/orders -d '\{{{{a}}}}'"
    done = ignareo("run", *rows, "--curl", command, "--arg", f"url={staging.url}/orders", "--arg", "method=PATCH")
    assert (done.returncode, production.requests) == (0, []), done.stderr
    assert [(request.method, request.body) for request in staging.requests] == [("PATCH", b"{{a}}")]
