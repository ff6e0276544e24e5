"""How cells become arguments, and which rows are not sent."""

import csv
import json

import pytest
from harness import Site, ignareo, post, results, write


def echo(lines, arguments):
    template = json.dumps({"task": "echo", "args": arguments})
    done = ignareo("run", write("input", lines), "--template", template, "--skip-invalid")
    return [result.get("value") or result["error"]["message"] for result in results(done.stdout)] or done.stderr


def test_json_gives_a_cell_its_type():
    cells = ["TRUE", " false", "", "NULL", "-1.5e3", "[1]", "007", "yes", r'["{{\u0024secret.A}}"]']
    values = echo(["n;v", *(f"x;{cell}" for cell in cells)], ["{{v|json}}"])
    assert values[:6] == [[True], [False], [None], [None], [-1500], [[1]]]
    assert "'007' is not JSON" in values[6]
    assert "'yes' is not JSON" in values[7]
    assert "line 10" in values[8]
    assert echo(["n;v", "x;12,5", "x;"], ["{{v|number|json}}"]) == [[12.5], [None]]


def test_a_heading_matches_in_another_letter_case_if_only_one_does():
    assert echo(["Émail", "ÉMAIL,Name", "a,b"], "{{émail}}") == ["a"]
    assert echo(['{"Name":"a"}'], "{{name}}") == ["a"]
    assert echo(["ID,id", "a,b"], "{{id}}") == ["b"]
    assert "has no column 'id'" in echo(["ID,Id", "a,b"], "{{id}}")


@pytest.mark.parametrize("is_json", [True, False])
def test_a_method_is_not_ignored(is_json):
    site = Site()

    def run(methods, *flags):
        rows = [json.dumps({"url": site.url, "method": method}) for method in methods]
        lines = rows if is_json else ["url,Method", *(f"{site.url},{method}" for method in methods)]
        site.requests.clear()
        done = ignareo("run", write("input", lines), *flags)
        return done.returncode, sorted(request.method for request in site.requests), "would be ignored" in done.stderr

    assert run(["GET", "delete"]) == (1, [], True)
    assert run(["GET", "card"]) == run(["GET", "POST"], "-X", "GET") == (0, ["GET", "GET"], False)
    advice = "--task", "http", "--arg", "url={{url}}", "--arg", "method={{method}}"
    assert run(["GET", "POST"], *advice) == (0, ["GET", "POST"], False)


@pytest.mark.parametrize(
    ("url", "body"),
    [
        ("/a/{{v}}", "{{v}}"),
        ("/?q={{v}}", "<{{v|trim}}{{n}}>"),
        ("/", "{{v}}"),
        ("/", "{{v|trim}}"),
        ("/{{n}}", "{{v|number}}"),
        ("/", "{{v|json}}"),
        ("/", "{{v|url}}"),
        (None, "{{n}}"),
    ],
)
def test_a_table_makes_the_same_tasks_as_rows_of_json(url, body):
    """Only tables have a fast path for plain cells."""
    site = Site(lambda request: (200, request.path.encode() + request.body))
    cells = [
        "a-Z_9",
        "12",
        "012",
        "0",
        "9" * 15,
        "9" * 20,
        "null",
        "..",
        "a/b",
        " a b ",
        'a"\\',
        "é",
        "a@b&c",
        "",
        "%41",
        "x" * 1000,
    ]
    rows = [{"n": f"r{n}", "v": cell if url else f"{site.url}/{cell}"} for n, cell in enumerate(cells)]
    with open("in.csv", "w", newline="") as file:
        csv.writer(file).writerows([rows[0], *(row.values() for row in rows)])

    def run(name):
        done = ignareo(
            "run", name, "--template", post(site.url + url if url else "{{v}}", json=[body]), "--skip-invalid"
        )
        return [(result.get("id"), result.get("value", {}).get("body")) for result in results(done.stdout)]

    made = run("in.csv")
    assert made[1][1]
    assert made == run(write("in.ndjson", (json.dumps(row, ensure_ascii=False) for row in rows)))
