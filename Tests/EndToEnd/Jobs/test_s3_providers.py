"""S3 stores on servers that differ from AWS, with endpoints and credentials from `~/.aws`. All servers are local."""

import contextlib
import datetime
import json
import os
import pathlib
import urllib.parse

import harness
import pytest
from download_checks import error, saved
from download_servers import File, Node, Site, s3_error
from s3_dialects import DIALECTS, DialectS3

KEYS = {"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "planted-secret"}
LARGE = b"abc" * (3 << 20)
SIZES = pytest.mark.parametrize("body", [b"small", LARGE], ids=["single", "multipart"])
FOREIGN = b"the user's", {"etag": '"other"'}


@pytest.fixture
def site():
    with contextlib.closing(Site()) as site:
        yield site


@pytest.fixture
def s3():
    with contextlib.closing(DialectS3()) as server:
        yield server


@pytest.fixture
def start(s3, directory):
    (directory / ".aws").mkdir()
    with contextlib.ExitStack() as stack:

        def start(env=KEYS):
            base = {"HOME": str(directory), "AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL": s3.url}
            node = Node("s3://bkt", base | env)
            stack.callback(node.kill)
            return node

        yield start


# Objects


@SIZES
def test_an_object_keeps_its_content_type(start, site, s3, body):
    node = start()
    for sent, kept in [(None, None), ("text/csv;  charset=utf-8", "text/csv; charset=utf-8"), ("a/b; n=ä", "a/b")]:
        saved(node.save(site.add("/f", File(body, {"Content-Type": sent} if sent else {}))), body)
        assert s3.objects["/bkt/f"][1].get("content-type") == kept


@SIZES
@pytest.mark.parametrize("dialect", DIALECTS)
def test_only_the_owner_replaces_an_object(start, site, s3, dialect, body):
    s3.dialect, node = dialect, start()
    for content in body, body[::-1]:
        saved(node.save(site.add("/one", content), "f"), content)
    assert error(node.save(site.add("/two", body), "f"))["code"] == "assertion"
    assert (s3.objects["/bkt/f"][0] == body[::-1], s3.uploads) == (True, {})

    s3.commits.clear()
    for content in body, body[::-1]:
        saved(node.save(site.add("/three", content)), content)
    created, replaced = s3.commits
    assert ("If-None-Match" in created) == (dialect not in ("501", "400", "404"))
    assert ("If-Match" in replaced) == (dialect in ("aws", "ignored", "unquoted", "404"))


@pytest.mark.parametrize("dialect", ["501", "ignored"])
@pytest.mark.parametrize(("path", "winners"), [("f", 1), ("", 30)])
def test_concurrent_tasks_do_not_overwrite_each_other(start, site, s3, *, dialect, path, winners):
    s3.dialect = dialect
    results = start().save_all([site.add(f"/{n}/f", b"%d" % n) for n in range(30)], path)
    stored = [("/bkt/" + r["value"]["path"], b"%d" % n) for n, r in enumerate(results) if r["status"] == "ok"]
    assert (len(stored), dict(stored)) == (winners, {key: body for key, (body, _) in s3.objects.items()})


@pytest.mark.parametrize(("body", "response"), [(b"x", (503,)), (b"x", (501,)), (LARGE, None)], ids=range(3))
def test_an_object_that_appears_during_an_upload_stays(start, site, s3, body, response):
    def intercept(request):
        if request.command != "PUT" or s3.objects:
            return None
        s3.objects["/bkt/f"] = FOREIGN
        return response

    s3.dialect, s3.intercept = "ignored", intercept
    assert error(start().save(site.add("/f", body), "f"))["code"] == "assertion"
    assert (s3.objects, s3.uploads) == ({"/bkt/f": FOREIGN}, {})


def test_a_key_that_cannot_be_read_is_written_only_conditionally(start, site, s3):
    s3.intercept, node = lambda request: (403,) if request.command == "HEAD" else None, start()
    saved(node.save(site.add("/one", b"one"), "f"), b"one")
    for s3.dialect, advice in ("aws", "s3:GetObject"), ("501", "s3:ListBucket"):
        assert advice in error(node.save(site.add("/two", b"two"), "f"))["message"]
    assert s3.objects["/bkt/f"][0] == b"one"


def test_an_unrelated_error_does_not_disable_conditions(start, site, s3):
    fault, node = s3_error(400, "KeyTooLongError"), start()
    s3.intercept = lambda request: fault if (request.command, request.path) == ("PUT", "/bkt/bad") else None
    assert "KeyTooLongError" in error(node.save(site.add("/bad", b"x")))["message"]
    saved(node.save(site.add("/good", b"x")), b"x")
    assert s3.commits[-1]["If-None-Match"] == "*"


# Endpoints

CONFIG = """
[default]
endpoint_url = {0}/default
dynamodb =
  endpoint_url = {0}/wrong
[profile served]
services = local
endpoint_url = {0}/wrong
[services local]
s3 =
  # endpoint_url = {0}/wrong
  endpoint_url = {0}/services
sts =
  endpoint_url = {0}/wrong
[profile "two words"]
Endpoint_URL: {0}/quoted/
[profile shared]
endpoint_url = {0}/wrong
"""


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({}, "default"),
        ({"AWS_CONFIG_FILE": "~/.aws/config", "AWS_DEFAULT_PROFILE": "served"}, "services"),
        ({"AWS_PROFILE": "two words"}, "quoted"),
        ({"AWS_PROFILE": "shared"}, "shared"),
        ({"AWS_PROFILE": "served", "AWS_ENDPOINT_URL": "{}/all"}, "all"),
        ({"AWS_ENDPOINT_URL_S3": "{}/s3", "AWS_ENDPOINT_URL": "{}/all"}, "s3"),
    ],
)
def test_the_endpoint_is_that_of_boto3(start, site, s3, directory, monkeypatch, *, variables, expected):
    import boto3

    harness.write(".aws/config", [CONFIG.format(s3.url)])
    harness.write(".aws/credentials", ["[shared]", f"endpoint_url = {s3.url}/shared"])
    env = KEYS | {"AWS_ENDPOINT_URL": ""} | {name: value.format(s3.url) for name, value in variables.items()}
    with monkeypatch.context() as patch:
        patch.setattr(os, "environ", env | {"HOME": str(directory), "AWS_EC2_METADATA_DISABLED": "true"})
        assert boto3.Session().client("s3").meta.endpoint_url.rstrip("/") == f"{s3.url}/{expected}"
    saved(start(env).save(site.add("/f", b"x")), b"x")
    assert list(s3.objects) == [f"/{expected}/bkt/f"]


def test_an_endpoint_in_the_form_of_the_cli_plugin_still_works(start, site, s3):
    harness.write(".aws/config", ["[default]", "s3 =", f"  endpoint_url = {s3.url}"])
    saved(start(KEYS | {"AWS_ENDPOINT_URL": ""}).save(site.add("/f", b"x")), b"x")


# Credentials


def temporary(name, seconds=3600):
    expiry = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=seconds)
    return {"AccessKeyId": name, "SecretAccessKey": "planted", "SessionToken": name, "Expiration": expiry.isoformat()}


def process(script):
    harness.write("get keys", ['echo "$@" >> runs', script])
    harness.write(".aws/config", ["[default]", 'credential_process = sh \'get keys\' $HOME "a;\\"b"'])


def printing(credentials):
    return f"echo '{json.dumps({'Version': 1} | credentials)}'"


def sessions(s3):
    return [headers["x-amz-security-token"] for headers in s3.commits]


def test_uploads_share_one_run_of_the_credential_process(start, site, s3):
    node = None
    for name in "first", "second":
        process(printing(temporary(name)))
        s3.intercept = lambda r, name=name: r.headers["x-amz-security-token"] != name and s3_error(400, "ExpiredToken")
        node = node or start({})
        for result in node.save_all([site.add(f"/{name}{n}", b"x") for n in range(20)]):
            saved(result, b"x")
    assert pathlib.Path("runs").read_text() == '$HOME a;"b\n' * 2


@pytest.mark.parametrize(
    ("script", "cause"),
    [
        ("echo planted; exit 3", "status 3"),
        ("echo planted", "did not print JSON"),
        ("yes planted", "printed more than"),
        (printing(temporary("old", -60)), "expired"),
    ],
    ids=["fails", "text", "endless", "expired"],
)
def test_a_broken_credential_process_is_reported_until_it_is_fixed(start, site, script, cause):
    process(script)
    node, url = start({}), site.add("/f", b"x")
    message = error(node.save(url))["message"]
    assert (cause in message, "planted" in message) == (True, False), message
    process(printing(temporary("new")))
    saved(node.save(url), b"x")


def web_identity(sts):
    file = harness.write("jwt", ["jwt-1"])
    return {"AWS_WEB_IDENTITY_TOKEN_FILE": file, "AWS_ROLE_ARN": "arn:role/r", "AWS_ENDPOINT_URL_STS": sts.url}


def test_web_identity_is_refreshed_with_the_rotated_token(start, site, s3):
    def issue(request):
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        assert (form["Action"], form["RoleArn"]) == ("AssumeRoleWithWebIdentity", "arn:role/r")
        fields = temporary(form["WebIdentityToken"], 4).items()
        return 503 if len(sts.requests) == 1 else (200, "".join(f"<{name}>{text}</{name}>" for name, text in fields))

    def upload():
        saved(node.save(site.add(f"/{len(s3.commits)}", b"x")), b"x")
        return sessions(s3)[-1]

    sts = harness.Site(issue)
    node = start(web_identity(sts))
    assert upload() == "jwt-1"
    harness.write("jwt", ["jwt-2"])
    harness.until(lambda: upload() == "jwt-2")
    assert len(sts.requests) <= 4


def test_a_refused_web_identity_names_the_role_and_not_the_token(start, site):
    sts = harness.Site(lambda _: s3_error(403, "AccessDenied", "jwt-1"))
    message = error(start(web_identity(sts)).save(site.add("/f", b"x")))["message"]
    assert ("AccessDenied" in message, "arn:role/r" in message, "jwt-1" in message) == (True, True, False)


def test_keys_in_a_file_keep_their_precedence(start, site, s3):
    sts = harness.Site()
    harness.write(".aws/credentials", ["[default]", *(f"{name}={value}" for name, value in KEYS.items())])
    saved(start(web_identity(sts)).save(site.add("/f", b"x")), b"x")
    assert (sts.requests, sessions(s3)) == ([], [None])
