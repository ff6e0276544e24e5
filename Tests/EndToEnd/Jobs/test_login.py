"""`--login` against a members' site with a CSRF token, whose sessions can end."""

import collections
import json
import pathlib
import re
import secrets
import urllib.parse

import pytest
from harness import Site, ignareo, post, results, table, write

HTML = {"Content-Type": "text/html"}
PASSWORD = "correct-horse-7"
SECRETS = {"PW": PASSWORD, "WHO": "ann"}
PAGES = [f"/members/{number}" for number in range(30)]
DENIALS = {
    "next": lambda path: (302, "", {"Location": f"/login?next={path}"}),
    "plain": lambda _: (302, "", {"Location": "/login"}),
    "home": lambda _: (302, "", {"Location": "/"}),
    "401": lambda _: 401,
    "403": lambda _: 403,
    "form": lambda _: (200, "<input type=password name=password>", HTML),
}


class Members:
    def __init__(
        self, denial="next", *, lifetime=None, rejection=None, extra=(), attributes="Path=/", landing="/index"
    ):
        self.denial, self.lifetime, self.rejection = DENIALS[denial], lifetime, rejection
        self.extra, self.attributes, self.landing = extra, attributes, landing
        self.sessions, self.served = {}, collections.Counter()
        self.site = Site(self.respond)
        self.url = self.site.url

    def respond(self, request):
        path = request.path.partition("?")[0]
        cookies = dict(re.findall(r"(\w+)=([^;]*)", request.headers.get("cookie", "")))
        if path == "/robots.txt":
            return 404
        if path == "/login":
            return self.log_in(request, cookies)
        session = cookies.get("sessionid")
        if path == "/":
            return 200, "Welcome", HTML
        if self.sessions.get(session, 0) <= 0 or path == "/staff":
            return self.denial(path)
        if path == "/index":
            links = "".join(f'<a href="{link}">link</a>' for link in [*PAGES, "/logout", *self.extra])
            return 200, links.replace("SESSION", session), HTML
        self.sessions[session] -= 1
        self.served[path] += 1
        text = f"<h1>{path}</h1><p>{request.headers['cookie']}</p>"
        if path == "/password":
            text += "<input type=password>"
        return 200, text, HTML | {"Set-Cookie": f"auth_token={secrets.token_hex(8)}; Path=/"}

    def log_in(self, request, cookies):
        token = cookies.get("csrftoken", secrets.token_hex(8))
        form = f'<form><input name=csrf value="{token}"><input type="password" name=password></form>'
        if request.method == "GET":
            return 200, form, HTML | {"Set-Cookie": f"csrftoken={token}"}
        fields = dict(urllib.parse.parse_qsl(request.body.decode()))
        if fields["csrf"] != token or request.headers["referer"] != self.url + "/login":
            return 403
        if fields["password"] != PASSWORD:
            return self.rejection or (200, form, HTML)
        session = secrets.token_hex(16)
        self.sessions[session] = self.lifetime or 10_000
        return 302, "", {"Location": self.landing, "Set-Cookie": f"sessionid={session}; {self.attributes}"}

    def flags(self):
        steps = [
            {"get": self.url + "/login", "as": "form"},
            {"extract": {"csrf": {"from": "form.body", "css": "[name=csrf]::attr(value)"}}},
            {
                "post": self.url + "/login",
                "form": {"user": "{{$secret.WHO}}", "password": "{{$secret.PW}}", "csrf": "{{csrf}}"},
            },
        ]
        pathlib.Path("login.json").write_text(json.dumps({"task": "flow", "args": {"steps": steps}}, indent=1))
        return "--login", "login.json", "--secret", "PW,WHO"

    def job(self, command, *words, password=PASSWORD, user="ann"):
        urls = [self.url + path for path in PAGES]
        source = self.url + "/index" if command == "crawl" else write("urls.txt", urls)
        return ignareo(command, source, *self.flags(), *words, env={"PW": password, "WHO": user})


def where(cluster, nodes):
    return ("--coordinator", cluster(nodes, ("--capacity", "4")).url) if nodes else ()


def titles(name="out.csv"):
    return sorted(row["value.title"] for row in table(name) if row["value.title"])


@pytest.mark.parametrize("nodes", [0, 3])
@pytest.mark.parametrize("command", ["crawl", "run"])
def test_one_login_serves_the_job_and_shows_nowhere(cluster, command, nodes):
    members, running = Members(), cluster(nodes, ("--capacity", "4")) if nodes else None
    flags = ("--coordinator", running.url) if running else ("--only-new",)
    columns = "--columns", "id,value.headers,value.title,value.echo"
    done = members.job(command, "--extract", "title=h1", "--extract", "echo=p", *columns, "-o", "out.csv", *flags)
    assert (done.returncode, titles(), len(members.sessions)) == (0, sorted(PAGES), 1), done.stderr
    assert "/logout" not in members.site.paths()
    shown = [done.stdout, done.stderr]
    shown += [path.read_text("latin-1") for path in pathlib.Path().rglob("*") if path.is_file()]
    if running:
        batch = json.loads(running.call("/batches")[1])["batches"][0]["id"]
        shown += [running.call(f"/batches/{batch}{route}")[1] for route in ("", "/results", "/errors", "/tasks/0")]
    sent = {value for r in members.site.requests for value in re.findall(r"=(\w+)", r.headers.get("cookie", ""))}
    assert len(sent) >= 2
    assert [secret for secret in {PASSWORD, *sent} if secret in "".join(shown)] == []


@pytest.mark.parametrize("rejection", [None, 401, (302, "", {"Location": "/login?error=1"})])
@pytest.mark.parametrize("command", ["crawl", "run"])
def test_a_wrong_password_is_sent_once_and_leaves_the_output_alone(command, rejection):
    members = Members(rejection=rejection)
    done = members.job(command, "-o", write("out.csv", ["earlier"]), password="wrong-horse")
    assert (done.returncode, "the login failed" in done.stderr, "wrong-horse" in done.stderr) == (1, True, False)
    assert {path.partition("?")[0] for path in members.site.paths()} == {"/login"}
    assert [request.method for request in members.site.requests].count("POST") == 1
    assert pathlib.Path("out.csv").read_text() == "earlier\n"


@pytest.mark.parametrize("denial", DENIALS)
@pytest.mark.parametrize(("command", "nodes"), [("crawl", 0), ("run", 0), ("crawl", 3)])
def test_a_lost_login_stops_the_job_and_the_same_command_finishes_it(cluster, command, nodes, denial):
    members = Members(denial, lifetime=20)
    words = command, "--extract", "title=h1", "-o", "out.csv", *where(cluster, nodes)
    stopped = members.job(*words)
    assert (stopped.returncode, "the login was lost" in stopped.stderr) == (1, True), stopped.stderr
    done = members.job(*words)
    assert (done.returncode, titles(), len(members.sessions)) == (0, sorted(PAGES), 2), done.stderr
    assert {row["status"] for row in table("out.csv")} == {"ok"}


@pytest.mark.parametrize("denial", ["next", "401", "403"])
def test_each_write_is_performed_once_across_a_lost_login(denial):
    members = Members(denial, lifetime=20)
    tasks = write("tasks.ndjson", [post(members.url + path, form={"a": 1}) for path in PAGES])
    words = "run", tasks, *members.flags(), "-o", "out.csv"
    assert [ignareo(*words, env=SECRETS).returncode for _ in range(2)] == [1, 0]
    assert members.served == collections.Counter(PAGES)


@pytest.mark.parametrize(
    ("denial", "status"), [("next", 0), ("plain", 0), ("home", 0), ("form", 0), ("401", 1), ("403", 1)]
)
def test_a_page_that_the_account_may_not_read_is_no_lost_login(denial, status):
    done = Members(denial, extra=["/staff", "/password"]).job("crawl", "--extract", "title=h1", "-o", "out.csv")
    assert (done.returncode, " lost" in done.stderr, titles()) == (status, False, sorted([*PAGES, "/password"]))


@pytest.mark.parametrize("denial", ["home", "form"])
def test_a_suspicion_that_no_page_can_confirm_warns(denial):
    done = Members(denial, lifetime=20, landing="/").job("run", "--fail-if", "warnings>0")
    assert (done.returncode, "the login may be lost" in done.stderr) == (1, True)


def test_a_link_that_logs_out_can_be_excluded_after_it_has_stopped_the_crawl():
    def respond(request):
        if request.path == "/exit":
            members.sessions.clear()
        return Members.respond(members, request)

    members = Members(extra=["/exit"])
    members.site.script = respond
    words = "crawl", "--extract", "title=h1", "-o", "out.csv"
    assert [members.job(*words, *more).returncode for more in [(), (), ("--exclude", "/exit")]] == [1, 1, 0]
    assert titles() == sorted(PAGES)


def test_a_login_form_replaces_no_file():
    members = Members("form")
    words = "run", "--save", "out/", "-o", "out.csv"
    assert members.job(*words).returncode == 0
    members.lifetime = 20
    assert members.job(*words).returncode == 1
    assert [path.read_text()[:4] for path in pathlib.Path("out").glob("[!.]*")] == ["<h1>"] * len(PAGES)


def test_a_large_page_keeps_its_size():
    site = Site(lambda _: (200, "x" * 200_000, HTML | {"Set-Cookie": "session=abc123"}))
    flow = write("login.json", [json.dumps({"task": "flow", "args": {"steps": [{"post": site.url}]}})])
    task = json.dumps({"task": "http", "args": {"url": site.url, "want": ["bytes"], "max_body_bytes": 10}})
    done = ignareo("run", write("tasks.ndjson", [task]), "--login", flow)
    assert results(done.stdout)[0]["value"]["bytes"] == 200_000


def test_a_site_of_one_script_names_its_login_page_in_the_query():
    left = [0]

    def respond(request):
        if request.method == "POST":
            left[0] = 6
            return 302, "", {"Location": "/index.php?page=home", "Set-Cookie": f"id={secrets.token_hex(13)}"}
        if request.path == "/robots.txt" or "page=login" in request.path:
            return 200, "<input type=password>", HTML
        if left[0] == 0:
            return 302, "", {"Location": "/index.php?page=login"}
        left[0] -= "order" in request.path
        return 200, "".join(f"<a href='?page=order&amp;id={number}'>order</a>" for number in range(10)), HTML

    url = Site(respond).url + "/index.php?page="
    flow = write("login.json", [json.dumps({"task": "flow", "args": {"steps": [{"post": url + "login"}]}})])
    assert [ignareo("crawl", url + "home", "--login", flow, "-o", "out.csv").returncode for _ in range(2)] == [1, 0]
    assert [row["value.status"] for row in table("out.csv")] == ["200"] * 11


def test_a_cookie_keeps_its_path_and_its_host():
    members, other = Members(attributes="Path=/members"), Site(host="127.0.0.2")
    urls = [members.url + "/members/1", members.url + "/robots.txt", other.url + "/members/1"]
    ignareo("run", *urls, *members.flags(), "--ignore-check", "login_form", env=SECRETS)
    cookies = {request.path: request.headers.get("cookie", "") for request in members.site.requests}
    assert ("sessionid" in cookies["/members/1"], "sessionid" in cookies["/robots.txt"]) == (True, False)
    assert "cookie" not in other.requests[0].headers


def test_a_link_with_the_value_of_a_cookie_is_followed_but_not_shown():
    members = Members(extra=["/inbox/SESSION"])
    done = members.job("crawl")
    [session] = members.sessions
    assert (members.served[f"/inbox/{session}"], session in done.stdout) == (1, False)


WORKSPACE = "6f1c2b9e-4d7a-4c1e-9b35-0a8d2f6e7c41"


@pytest.mark.parametrize(
    ("words", "is_public"),
    [
        ("run urls.txt", True),
        ("run in.csv --task http --arg url=URL/w/{{id}}", True),
        ("run in.csv --template flow.json", True),
        ("crawl URL/ URL/w/ID", True),
        ("crawl URL/ --exclude /w/ID/trash", True),
        ('run in.csv --template {"task":"http","args":{"url":"URL/{{note}}","headers":{"X-W":"ID+SESSION"}}}', True),
        ("run URL/ -H X-Workspace:ID", False),
        ("run URL/ -d workspace=ID", False),
        ("run in.csv --task http --arg url=URL/{{note}} --keep-columns", False),
    ],
)
def test_the_value_of_a_cookie_is_public_only_in_a_url_or_an_inline_template(words, is_public):
    session = secrets.token_hex(16)

    def respond(request):
        if request.path == "/login":
            return 200, "", {"Set-Cookie": f"sessionid={session}", "set-cookie": f"workspace={WORKSPACE}"}
        return 200, f"<h1>/w/{WORKSPACE}/doc/1 for {session}</h1>", HTML

    def flow(name, step):
        return write(name, [json.dumps({"task": "flow", "args": {"steps": [step], "return": "{{page.body}}"}})])

    url = Site(respond).url
    write("urls.txt", [url, f"{url}/w/{WORKSPACE}"])
    write("in.csv", ["id,note", f"{WORKSPACE},x"])
    flow("flow.json", {"get": url + "/w/{{id}}", "as": "page"})
    words = words.replace("URL", url).replace("ID", WORKSPACE).replace("SESSION", session).split()
    fields = ["--extract", "title=h1"] if words[0] == "crawl" else []
    done = ignareo(*words, *fields, "--login", flow("login.json", {"post": url + "/login", "as": "page"}))
    assert (done.returncode, session in done.stdout, "/doc/1" in done.stdout) == (0, False, True), done.stderr
    assert (f"/w/{WORKSPACE}/doc/1" in done.stdout) == is_public


def test_flows_their_added_tasks_and_listings_get_the_login():
    members = Members()
    steps = [{"get": members.url + PAGES[0]}, {"add": {"task": "http", "args": {"url": members.url + PAGES[1]}}}]
    listing = {"url": members.url + PAGES[2], "next": "link"}
    tasks = [json.dumps({"task": "flow", "args": {"steps": steps}}), json.dumps({"task": "http", "args": listing})]
    done = ignareo("run", write("tasks.ndjson", tasks), *members.flags(), env=SECRETS)
    assert (done.returncode, members.served) == (0, collections.Counter(PAGES[:3])), done.stderr


def test_a_new_login_replaces_the_files_of_its_own_user_only():
    members = Members()
    counts = []
    for user in ("ann", "ann", "bob"):
        assert members.job("run", "--save", "out/", user=user).returncode == 0
        counts.append(sum(path.is_file() for path in pathlib.Path("out").glob("[!.]*")))
    assert counts == [len(PAGES), len(PAGES), 2 * len(PAGES)]


def test_the_password_does_not_reach_the_cluster(cluster):
    members = Members(lifetime=5)
    assert members.job("run", "-o", "out.csv", *where(cluster, 1)).returncode == 1
    [stored] = [path.read_text() for path in pathlib.Path("data/secrets").iterdir()]
    assert (next(iter(members.sessions)) in stored, PASSWORD in stored) == (True, False)


def test_a_dry_run_does_not_log_in():
    members = Members()
    assert (members.job("run", "--dry-run").returncode, members.site.requests) == (0, [])


def test_a_login_that_sets_no_cookie_fails():
    site = Site(lambda _: (200, {"token": "abc"}))
    flow = write("login.json", [json.dumps({"tasks": [{"task": "flow", "args": {"steps": [{"post": site.url}]}}]})])
    done = ignareo("run", site.url + "/a", "--login", flow)
    assert (done.returncode, "set no cookie" in done.stderr, site.paths()) == (1, True, ["/"])


FLOW = {"task": "flow", "args": {"steps": [{"post": "http://127.0.0.1:1/", "body": "{{$secret.PW}}"}]}}


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ([FLOW], "export PW and add --secret PW"),
        ([FLOW, FLOW], "must have one task"),
        ([{"task": "http", "args": {"url": "http://127.0.0.1:1/"}}], "has no flow"),
        ([{"task": "flow", "args": {"steps": [{"gett": 1}]}}], "is not a valid flow"),
        ([], "is not valid JSON"),
    ],
)
def test_a_file_without_one_valid_flow_is_refused(lines, message):
    done = ignareo("crawl", "http://127.0.0.1:1/", "--login", write("login.ndjson", map(json.dumps, lines)))
    assert (done.returncode, message in done.stderr, results(done.stdout)) == (2, True, []), done.stderr
