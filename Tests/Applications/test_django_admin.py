"""`--login` against Django's admin, compared with its database."""

import collections
import contextlib
import json
import pathlib
import re
import sqlite3
import urllib.error
import urllib.parse
import urllib.request

import harness
import ignareo
import pytest
from harness import TIMEOUT_S, Cluster, table, until, write

PASSWORD = "correct-horse-7"
LOGIN, LIST = "/admin/login/", "/admin/auth/book/"
TITLES = ["Les Misérables", "吾輩は猫である", "Война и мир", 'Q&A, "<b>" 📚', "ألف ليلة وليلة"]
BOOKS = [(n, f"{TITLES[n % 5]} {n}", f'O\'Brontë, "{n}"') for n in range(1, 441)]
# The books fill 18 pages. The paginator links only to nearby pages, so a crawl reaches these in mid-job.
MIDDLE = range(7, 15)
FOLLOW, EACH = ".paginator", "#result_list tbody tr"
FIELDS = {name: f".field-{name}" for name in ("id", "title", "author")}
# A coordinator keeps the secrets of a batch here until the batch ends.
SECRET_STORE = pathlib.Path("data/secrets")


class Admin:
    def __init__(self, url, database):
        self.url, self.database, self.processes = url, database, []
        # The other pages link to the first one as `?p=1`, so a start without it would give its rows twice.
        self.first_page = f"{url}{LIST}?p=1"
        fields = (f"--extract={name}={selector}" for name, selector in FIELDS.items())
        self.polite = "crawl", self.first_page, "--follow", FOLLOW, "--each", EACH, *fields, "-o", "out.csv"
        # Each page of the admin has `<meta name="robots" content="NONE">`, which implies nofollow.
        self.export = *self.polite, "--ignore-robots"
        form = {"username": "ann", "password": "{{$secret.PW}}", "csrfmiddlewaretoken": "{{csrf}}", "next": "/admin/"}
        steps = [
            {"get": url + LOGIN, "as": "form"},
            {"extract": {"csrf": {"from": "form.body", "css": "[name=csrfmiddlewaretoken]::attr(value)"}}},
            {"post": url + LOGIN, "form": form},
        ]
        write("login.json", [json.dumps({"task": "flow", "args": {"steps": steps}})])

    def start(self, *words, password=PASSWORD):
        self.processes.append(harness.start(*words, "--login", "login.json", "--secret", "PW", env={"PW": password}))
        return self.processes[-1]

    def run(self, *words, password=PASSWORD):
        return harness.finish(self.start(*words, password=password))

    def hold(self, pages):
        urllib.request.urlopen(f"{self.url}/hold?{'&'.join(f'p={n}' for n in pages)}", timeout=TIMEOUT_S).close()

    def rows(self, query):
        return self.database.execute(query).fetchall()

    def column(self, query):
        return [value for (value,) in self.rows(query)]

    def held(self):
        return [self.url + path for path in self.column("select path from requests where held")]

    def repeated(self):
        """The list pages with several requests, except the first: each node requests that for the site's cookies."""
        urls = collections.Counter(self.url + path for path in self.column("select path from requests"))
        return {url for url, count in urls.items() if count > 1 and LIST in url} - {self.first_page}

    def stored(self):
        return self.rows("select id, title, author from books order by id")

    def secrets(self):
        sessions = self.column("select session_key from django_session")
        tokens = self.column("select distinct csrftoken from requests where csrftoken is not null")
        assert sessions and tokens
        return {PASSWORD, *sessions, *tokens}


def books(rows):
    return sorted((int(row["id"]), row["title"], row["author"]) for row in rows)


def leaks(secrets, *commands, responses=()):
    """Searches the commands' output, the responses, and the files: results, job state, journal and logs."""
    files = [path for path in pathlib.Path().rglob("*") if path.is_file() and path.parent != SECRET_STORE]
    texts = {str(path): path.read_text("latin-1") for path in files}
    texts |= {f"command {n}": done.stdout + done.stderr for n, done in enumerate(commands)}
    return [(name, secret) for name, text in [*texts.items(), *responses] for secret in secrets if secret in text]


def get(url, accept="*/*"):
    """The status and the body. Of a stream, which may be endless, only the lines up to its first data."""
    request = urllib.request.Request(url, headers={"Accept": accept})
    try:
        response = urllib.request.urlopen(request, timeout=TIMEOUT_S)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        if response.headers.get_content_type() != "text/event-stream":
            return response.status, response.read().decode("latin-1")
        return response.status, next(line for line in response if line.startswith(b"data:")).decode("latin-1")


def get_json(url):
    status, body = get(url)
    assert status == 200, body
    return json.loads(body)


def responses(cluster, nodes, task_id):
    """(URL, body) for the GET routes in the members' OpenAPI documents, in each of their media types.

    Routes with other parameters are skipped. One is `/shards/{id}`, which would take a stream from the coordinator.
    """
    [batch] = get_json(cluster.url + "/batches")["batches"]
    found, queries = [], {f"/batches/{batch['id']}/tasks": "?" + urllib.parse.urlencode({"id": task_id})}
    for base in cluster.url, *(f"http://{node}" for node in nodes):
        values = {
            "/batches/{id}": [batch["id"]],
            "{index}": range(batch["total"]),
            "/nodes/{name}": [node["name"] for node in get_json(base + "/nodes")["nodes"]],
        }
        if base != cluster.url:
            values["/tasks/{id}"] = [task["id"] for task in get_json(base + "/tasks?limit=100")["tasks"]]
        for route, methods in get_json(base + "/openapi.json")["paths"].items():
            paths = [route] if "get" in methods else []
            for pattern, choices in values.items():
                if pattern in route:
                    prefix = pattern.partition("{")[0]
                    paths = [path.replace(pattern, f"{prefix}{choice}") for path in paths for choice in choices]
            for path in (path for path in paths if "{" not in path):
                for accept in methods["get"]["responses"].get("200", {}).get("content") or ["*/*"]:
                    status, body = get(base + path + queries.get(path, ""), accept)
                    assert status == 200 or path in ("/keys", "/socket"), (path, body)
                    found.append((base + path, body))
    return found


@pytest.fixture(scope="module")
def server(application, tmp_path_factory):
    path = tmp_path_factory.mktemp("django_admin") / "admin.db"
    url = application("django_admin_server.py", path)
    with contextlib.closing(sqlite3.connect(path, TIMEOUT_S)) as database, database:
        database.executemany("insert into books (id, title, author) values (?, ?, ?)", BOOKS)
    return url, path


@pytest.fixture
def admin(server):
    url, path = server
    with contextlib.closing(sqlite3.connect(path, TIMEOUT_S, isolation_level=None)) as database:
        database.executescript("pragma synchronous=off; delete from requests; delete from django_session")
        admin = Admin(url, database)
        yield admin
        for process in admin.processes:
            with process:
                process.kill()
        admin.hold([])


@pytest.fixture
def cluster():
    """Each of the three nodes runs one task at a time, so three held requests occupy all of them."""
    with contextlib.closing(Cluster(3, ("--capacity", "1"))) as cluster:
        yield cluster


def test_the_list_pages_have_each_record_once(admin):
    done = admin.run(*admin.export)
    assert (done.returncode, books(table("out.csv"))) == (0, admin.stored()), done.stderr
    assert len(admin.rows("select * from django_session")) == 1
    assert leaks(admin.secrets(), done) == []


def test_a_crawl_that_obeys_nofollow_names_the_flag(admin):
    done = admin.run(*admin.polite)
    assert (books(table("out.csv")), "use --ignore-robots" in done.stderr) == (admin.stored()[:25], True), done.stderr


def test_a_killed_node_changes_no_row_and_no_member_shows_a_secret(admin, cluster):
    admin.hold(MIDDLE)
    process = admin.start(*admin.export, "--coordinator", cluster.url, "--limit", 8)
    until(lambda: len(admin.held()) == 3)
    running = [get_json(f"http://{node}/tasks?state=running")["tasks"] for node in cluster.nodes]
    pages = [task["submitted_id"] for [task] in running]
    assert sorted(pages) == sorted(admin.held())
    assert leaks(admin.secrets(), responses=responses(cluster, cluster.nodes, pages[0])) == []
    assert [path.stat().st_mode & 0o777 for path in SECRET_STORE.iterdir()] == [0o600]

    first_node = cluster.members[1]
    first_node.kill()
    first_node.wait(TIMEOUT_S)
    admin.hold([])
    done = harness.finish(process)
    assert (done.returncode, books(table("out.csv"))) == (0, admin.stored()), done.stderr
    assert admin.repeated() == {pages[0]}
    [batch] = get_json(cluster.url + "/batches")["batches"]
    results = harness.results(get(f"{cluster.url}/batches/{batch['id']}/results")[1])
    assert len({result["node"] for result in results if LIST in result.get("id", "")}) >= 2
    assert leaks(admin.secrets(), done, responses=responses(cluster, cluster.nodes[1:], pages[0])) == []
    until(lambda: not any(SECRET_STORE.iterdir()))


def test_a_crawl_of_the_whole_admin_changes_nothing(admin):
    def state():
        return [admin.rows(f"select * from {name}") for name in ("books", "django_admin_log", "auth_group")]

    before = state()
    # Sort orders and filters combine to thousands of queries. Of the books, the first nine are enough.
    bounds = "--ignore-robots", "--exclude", r"\?", "--exclude", r"/book/\d\d"
    output = "--save", "pages/", "--skipped", "skipped.csv", "-o", "out.csv"
    done = admin.run("crawl", admin.url + "/admin/", "--within", "/admin/", *bounds, *output)
    assert (done.returncode, state()) == (0, before), done.stderr
    statuses = {row["id"].removeprefix(admin.url): row["value.status"] for row in table("out.csv")}
    forms = [f"{LIST}{n}/{page}/" for n in range(1, 10) for page in ("change", "history")]
    forms += [LIST + "add/", "/admin/password_change/", "/admin/auth/user/1/password/"]
    assert {path: statuses.get(path) for path in forms} == dict.fromkeys(forms, "200")
    assert [path for path in admin.column("select path from requests") if re.search("delete|logout", path)] == []
    assert admin.column("select path from requests where method != 'GET'") == [LOGIN]
    actions = {row["url"] for row in table("skipped.csv") if row["reason"] == "action"}
    assert actions >= {f"{admin.url}{LIST}{n}/delete/" for n in range(1, 10)}
    assert leaks(admin.secrets(), done) == []


def test_a_wrong_password_stops_the_job_before_its_first_request(admin):
    done = admin.run(*admin.export, password="wrong-horse-8")
    assert (done.returncode, "the login failed" in done.stderr) == (1, True), done.stderr
    assert admin.rows("select method, path from requests") == [("GET", LOGIN), ("POST", LOGIN)]
    assert leaks({"wrong-horse-8", *admin.column("select csrftoken from requests where method = 'POST'")}, done) == []


@pytest.mark.parametrize("clustered", [False, True])
def test_deleted_sessions_stop_the_job_and_the_same_command_finishes_it(admin, request, clustered):
    flags = ("--coordinator", request.getfixturevalue("cluster").url) if clustered else ()
    admin.hold(MIDDLE)
    process = admin.start(*admin.export, *flags)
    until(admin.held)
    secrets = admin.secrets()
    admin.database.execute("delete from django_session")
    admin.hold([])
    stopped = harness.finish(process)
    assert (stopped.returncode, "the login was lost" in stopped.stderr) == (1, True), stopped.stderr
    assert leaks(secrets, stopped) == []
    finished = {row["url"] for row in table("out.csv")}
    assert 1 < len(finished) <= 18 - len(MIDDLE)

    done = admin.run(*admin.export, *flags)
    assert (done.returncode, books(table("out.csv"))) == (0, admin.stored()), done.stderr
    assert admin.repeated() & finished == set()
    assert leaks(secrets | admin.secrets(), done) == []


def test_run_reads_a_list_of_change_forms(admin):
    stored = admin.stored()[:20]
    urls = write("urls.txt", [f"{admin.url}{LIST}{number}/change/" for number, _, _ in stored])
    done = admin.run("run", urls, "--extract", "title=#id_title", "--extract", "author=#id_author", "-o", "out.csv")
    assert done.returncode == 0, done.stderr
    assert [(row["value.title"], row["value.author"]) for row in table("out.csv")] == [book[1:] for book in stored]
    assert leaks(admin.secrets(), done) == []


@pytest.mark.filterwarnings("ignore:this crawl has credentials")
def test_python_yields_each_record_once(admin):
    login = {"login": "login.json", "secret": {"PW": PASSWORD}, "resume": "job"}
    results = list(
        ignareo.crawl(admin.first_page, follow=FOLLOW, each=EACH, extract=FIELDS, ignore_robots=True, **login)
    )
    assert books(result.fields for result in results) == admin.stored()
    assert leaks(admin.secrets(), responses=[(result.url, str(result.details)) for result in results]) == []
