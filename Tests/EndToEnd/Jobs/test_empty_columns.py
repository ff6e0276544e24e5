"""The early warning of an empty column agrees with the output."""

from harness import Site, finish, post, start, table, write


def test_a_column_from_the_json_response_to_a_write_is_not_empty():
    async def script(request):
        if request.body == b"119":
            await site.gate.wait()
        return 200, {"choices": [{"text": "hello"}]}

    site = Site(script)
    tasks = write("t.ndjson", [post(site.url, body=str(n)) for n in range(120)])
    filled = "value.json.choices.0.text"
    process = start("run", tasks, "--columns", f"{filled},value.json.choises", "-o", "out.csv")
    warning = next(line for line in process.stderr if "empty so far" in line)
    site.open_gate()
    assert finish(process).returncode == 0
    assert "value.json.choises is empty" in warning
    assert "did you mean value.json.choices?" in warning
    assert [row[filled] for row in table("out.csv")] == ["hello"] * 120
