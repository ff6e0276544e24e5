"""Jobs that are refused before anything is sent, because the server would accept them and lose data."""

import shlex

import pytest
from harness import Site, ignareo, write

REFUSED = [
    ("shared_upload_url", "URL/backups -T {{name}}"),
    ("shared_upload_url", "URL/backups/scan -X PUT --data-binary @{{name}}.d/scan -H 'Content-Type: text/{{name}}'"),
    ("shared_idempotency_key", "URL -d n={{name}} -H 'idempotency-key: 6f1c'"),
    ("shared_idempotency_key", "URL/{{team}} -d n={{name}} -H 'PayPal-Request-Id: {{team}}'"),
    ("unfilled_placeholder", "URL/{{name}} --json @body.json"),
    ("unfilled_placeholder", "URL/{{name}} -F 'm=<body.json'"),
    ("unfilled_placeholder", "URL/{{name}} -F 'm=@body.json;type=application/json'"),
    ("unfilled_placeholder", "URL/{{name}} --data-binary @secret.json"),
    ("unfilled_placeholder", "URL/{{name}} --json @mail.html"),
    ("unfilled_placeholder", "URL/{{name}} --data-binary @mail.html -H 'Content-Type: application/soap+xml; a=b'"),
]
DOUBTFUL = [
    ("shared_upload_url", "URL/uploads/7 -X PUT --data-binary @{{name}}"),
    ("shared_idempotency_key", "URL/{{name}} -X POST -H 'PayPal-Request-Id: {{team}}'"),
    ("shared_idempotency_key", "URL/?n={{name}} -d n={{name}} -H 'Idempotency-Key: 1'"),
    ("unfilled_placeholder", "URL/{{name}} --data-binary @mail.html -H 'Content-Type: text/html'"),
    ("unfilled_placeholder", "URL/{{name}} -F 'template=<mail.html'"),
]
ACCEPTED = [
    "URL/backups/ -T {{name}}",
    "URL/backups -T {{name}} -H 'X-File-Name: {{name}}'",
    "URL/convert -T {{name}} -X POST",
    "URL -d n={{name}} -H 'Idempotency-Key: k-{{name}}'",
    "URL -d n={{team}} -H 'Idempotency-Key: k-{{team}}'",
    "URL -d n={{name}} -H 'Idempotency-Key: 1' -H 'Authorization: Bearer {{name}}'",
    "URL/{{name}} -H 'Idempotency-Key: 1'",
    "URL/{{name}} --json @mustache.json",
    "URL/{{name}} -F f=@body.json",
    "URL/{{name}} -T mail.html",
]


@pytest.fixture(autouse=True)
def files(directory):
    for name in "ab":
        write(name, [name])
        (directory / f"{name}.d").mkdir()
        write(f"{name}.d/scan", [name])
    write("in.csv", ["name,team", "a,x", "b,x"])
    write("body.json", ['{"team": "{{team}}"}'])
    write("mail.html", ["<p>Dear {{name}},"])
    write("secret.json", ['{"key": "{{$secret.KEY}}"}'])
    write("mustache.json", ['{"legend": "{{instance}} {{1}}"}'])


def job(site, options, *flags, command="run"):
    words = shlex.split(options.replace("URL", site.url))
    return ignareo(command, "in.csv", "--curl", shlex.join(["curl", *words]), *flags)


@pytest.mark.parametrize("mode", ["stream", "file", "submit"])
@pytest.mark.parametrize(("check", "options"), REFUSED)
def test_a_refusal_names_its_check_which_can_be_ignored(check, options, mode, cluster, directory):
    site, command, flags = Site(), "run", ["-o", "out.csv"] if mode == "file" else []
    if mode == "submit":
        members = cluster(node_flags=["--read-store", f"here={directory}"])
        command, flags = mode, ["--coordinator", members.url, "--read-store", "here"]
    for more in [], ["--dry-run"]:
        done = job(site, options, *flags, *more, command=command)
        assert (done.returncode, site.requests) == (2, [])
        assert f"--ignore-check {check}" in done.stderr
    done = job(site, options, *flags, "--ignore-check", check, "--fail-if", "warnings>0", command=command)
    assert (done.returncode, len(site.requests)) == (1, 2)
    assert check in done.stdout + done.stderr


@pytest.mark.parametrize(("check", "options"), DOUBTFUL)
def test_a_doubtful_job_runs_with_a_warning(check, options):
    site = Site()
    done = job(site, options)
    assert (done.returncode, len(site.requests), check in done.stderr) == (0, 2, True), done.stderr
    assert job(site, options, "--fail-if", "warnings>0").returncode == 1


@pytest.mark.parametrize(
    ("options", "columns", "status"),
    [
        ("URL/convert -T {{name}}", "id,value.body", 0),
        ("URL/convert -T {{name}}", "value.json.pages", 0),
        ("URL/convert -T {{name}}", "id,value.status", 2),
        ("URL/scan -T {{name}}.d/scan", "id,value.body", 2),
    ],
)
def test_a_converter_may_get_all_files_at_one_url(options, columns, status):
    site = Site(lambda _: (200, {"pages": 1}))
    done = job(site, options, "--columns", columns, "-o", "out.csv")
    assert (done.returncode, len(site.requests)) == (status, 0 if status else 2), done.stderr
    assert "replace another file" in done.stderr


@pytest.mark.parametrize("options", ACCEPTED)
def test_a_sound_job_has_no_warning(options):
    site = Site()
    done = job(site, options, "--fail-if", "warnings>0")
    assert (done.returncode, len(site.requests)) == (0, 2), done.stderr


def test_a_key_is_refused_for_one_url_after_it_has_warned_for_several():
    site = Site()
    write("in.csv", ["name,team", "a,x", "b,y", "c,y"])
    done = job(site, "URL/{{team}} -d n={{name}} -H 'Idempotency-Key: 1'")
    assert (done.returncode, site.requests) == (2, [])


def test_the_advice_works():
    site = Site()
    options = "URL/{{name}} -d @body.json -H 'Content-Type: application/json' -H 'idempotency-key: 1'"
    job(site, options, "--idempotency-header", "Idempotency-Key", "-o", "out.csv")
    assert len({request.headers["idempotency-key"] for request in site.requests}) == 2
    assert site.requests[0].json == {"team": "x"}


def test_a_late_collision_in_a_streamed_submission_creates_no_batch(cluster):
    site, members = Site(), cluster()
    write("in.csv", ["name,key", *(f"{n},{n % 5000}" for n in range(5001))])
    done = job(site, "URL -d n={{name}} -H 'Idempotency-Key: {{key}}'", "--coordinator", members.url, command="submit")
    assert (done.returncode, site.requests) == (2, [])
    assert '"batches":[]' in members.call("/batches")[1]


@pytest.mark.parametrize(
    ("flags", "error"),
    [
        (["-H", "Authorization: {{$secret.KEY}}"], "export KEY and add --secret KEY"),
        (["--summary-by", "value.staus"], "did you mean value.status?"),
        (["--template", '{"task":"http","args":{"url":"{{url}}"}}', "--format", "csv"], "contains no tasks"),
    ],
)
def test_a_dry_run_refuses_what_submit_refuses(flags, error):
    coordinator = Site()
    rows = write("rows.txt", ["url" if "csv" in flags else coordinator.url])
    dry, real = (ignareo("submit", rows, *flags, "--coordinator", coordinator.url, *end) for end in (["--dry-run"], []))
    assert error in real.stderr
    assert (dry.returncode, dry.stdout, dry.stderr) == (real.returncode, "", real.stderr)
    assert real.returncode != 0
    assert coordinator.requests == []


def test_a_dry_run_with_its_secret_passes_and_does_not_print_it():
    url = Site().url
    flags = ["-H", "Authorization: {{$secret.KEY}}", "--secret", "KEY", "--coordinator", url, "--dry-run"]
    done = ignareo("submit", url, *flags, env={"KEY": "hunter2-hunter2"})
    assert done.returncode == 0, done.stderr
    assert "hunter2" not in done.stdout + done.stderr
