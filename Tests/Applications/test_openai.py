"""The `openai` package under `ignareo.Transport`, on three nodes, as the access log of nginx counts."""

import json

import httpx
import pytest

RATE, PROMPTS = 20, 400
COMPLETION = {"id": "1", "choices": [{"index": 0, "message": {"role": "assistant", "content": "$request_id"}}]}
SCRIPT = """
import os, sys, ignareo, openai

client = openai.{prefix}OpenAI(
    base_url=sys.argv[1], api_key="none", max_retries=0,
    http_client=openai.Default{prefix}HttpxClient(transport=ignareo.{prefix}Transport("{rate}/s")),
)

{define} ask(prompt):
    completion = {wait} client.chat.completions.create(model="any", messages=[{{"role": "user", "content": prompt}}])
    return os.getppid(), completion.choices[0].message.content

if __name__ == "__main__":
    with ignareo.Cluster(ship=True) as cluster:
        for node, text in cluster.map(ask, map(str, range({count})), resume="answers"):
            print(node, text)
"""


@pytest.mark.parametrize("words", [("", "def", ""), ("Async", "async def", "await")])
def test_three_nodes_use_the_limit_without_a_429(nginx, package_tests, tmp_path, words):
    prefix, define, wait = words
    programs, cluster = package_tests
    url = nginx(
        "limit_req zone=all burst=5 nodelay; limit_req_status 429; access_log timed.log timed; "
        "location / { try_files /none @complete; } "
        f"location @complete {{ default_type application/json; return 200 '{json.dumps(COMPLETION)}'; }}",
        http=f"limit_req_zone $server_port zone=all:1m rate={RATE}r/s; log_format timed '$msec $status $request_id';",
    )
    (tmp_path / "job.py").write_text(SCRIPT.format(prefix=prefix, define=define, wait=wait, rate=RATE, count=PROMPTS))
    with cluster.Members(tmp_path) as members:
        members.start_coordinator("boss-1")
        for number in range(3):
            members.start_node(f"node-{number}")
        programs.until(lambda: len(members.get("/nodes")["nodes"]) >= 3)
        first, second = (programs.python(tmp_path, "job.py", url, **members.variables) for _ in range(2))
    times, statuses, ids = zip(*map(str.split, (tmp_path / "timed.log").read_text().splitlines()), strict=True)
    nodes, texts = zip(*map(str.split, first.stdout.splitlines()), strict=True)
    share = (len(times) - 1) / (float(times[-1]) - float(times[0])) / RATE
    print(f"{share:.1%} of the limit, {statuses.count('429')} refusals", first.stderr)
    assert set(statuses) == {"200"} and share >= 0.9
    assert len(set(nodes)) == 3 and sorted(texts) == sorted(ids) and len(ids) == PROMPTS
    assert second.stdout == first.stdout
    with httpx.Client() as unlimited:
        assert 429 in {unlimited.post(url).status_code for _ in range(100)}


def test_the_guides_summaries_are_paid_once(nginx, package_tests, tmp_path):
    programs, _ = package_tests
    output = [{"type": "message", "content": [{"type": "output_text", "text": "$request_id"}]}]
    url = nginx(f"default_type application/json; return 200 '{json.dumps({'output': output})}';")
    (tmp_path / "texts.txt").write_text("tea\ncoffee\ntea\n")
    script, variables = programs.recipe("summaries.py"), {"OPENAI_BASE_URL": url, "OPENAI_API_KEY": "none"}
    first, second = (programs.python(tmp_path, "-c", script, **variables).stdout for _ in range(2))
    assert first == second and len(set(first.split())) == 3
    assert len((tmp_path / "access.log").read_text().splitlines()) == 3
