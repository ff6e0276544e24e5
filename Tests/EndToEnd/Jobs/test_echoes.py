"""What the API and the output show of credentials and of error responses."""

import json

import pytest
from harness import Site, ignareo, results


def test_a_password_in_a_multipart_form_is_redacted(shared_cluster):
    members, site = shared_cluster, Site()
    form = ["-F", "note=visible;type=text/plain", "-F", "password=Planted7Word"]
    batch = json.loads(ignareo("submit", site.url, *form, "--coordinator", members.url, "--json").stdout)["id"]
    _, shown = members.call(f"/batches/{batch}/tasks/0")
    assert b"Planted7Word" in site.requests[0].body
    assert ("visible" in shown, "Planted7Word" in shown) == (True, False)


@pytest.mark.parametrize("status", [200, 400])
@pytest.mark.parametrize("secret", ["pw", "s3cr3t", "???>>>7"])
def test_a_short_secret_is_masked_in_basic_credentials(secret, status):
    site = Site(lambda request: (status, "Basic plan: " + request.headers["authorization"].replace("/", "\\/")))
    done = ignareo("run", site.url, "-u", "ann:{{$secret.PW}}", "--secret", "PW", env={"PW": secret})
    result = results(done.stdout)[0]
    assert (result.get("value") or result["error"]["http"])["body"].rstrip("=") == "Basic plan: Basic …"
    assert site.requests[0].headers["authorization"][6:14] not in done.stdout + done.stderr


@pytest.mark.parametrize(
    "body",
    [
        '{"errors":null,"message":"not found","url":"KEY"}',
        '{"code":"rest_post_invalid_page_number","message":"page must be < 5"}',
        "请求的资源不存在或者已经被管理员删除请检查地址之后再重新尝试",
    ],
)
def test_an_error_message_quotes_the_response_without_keys(body):
    done = ignareo("run", Site(lambda _: (404, body.replace("KEY", "k3Y" * 10))).url)
    assert f"'{body.replace('KEY', '…')}'" in results(done.stdout)[0]["error"]["message"]
