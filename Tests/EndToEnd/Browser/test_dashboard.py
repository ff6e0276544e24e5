"""The dashboard in a real browser, as its reader meets it. The tests run in this order: the last one kills a node."""

import os
import signal

MARKUP = '<img src=x onerror=alert(1)> & "prices"'


def echo(value):
    return {"task": "echo", "args": value}


def test_an_empty_cluster_says_what_to_do_next(page):
    page.open("/")
    page.sees("h1", "Ready for the first batch")
    page.sees("pre", "ignareo submit")


def test_a_batch_is_submitted_and_followed(page, cluster):
    page.open("/")
    page.click(".end button", "Submit a batch")
    page.write("textarea", '{"task":"echo","args":1}\n{"task":"echo","args":2}')
    page.write("input[name=name]", "from the browser")
    page.click("dialog button", "Submit")
    page.sees("h1", "from the browser")
    page.sees("main .state", "done")
    page.click("nav a", "Overview")
    page.sees("td.name", "from the browser")


def test_what_a_submission_lacks_is_said_where_it_is_written(page):
    page.open("/")
    page.click(".end button", "Submit a batch")
    page.write("textarea", '{"task":"echo","wrong":1}')
    page.click("dialog button", "Submit")
    page.sees("dialog .problem", "wrong")


def test_a_name_is_text_whatever_it_holds(page, cluster):
    batch = cluster.submit(echo(MARKUP), name=MARKUP)
    page.open("/")
    page.sees("td.name a", MARKUP)
    page.click("td.name a", MARKUP)
    page.sees("h1", MARKUP)
    page.open(f"/batches/{batch}/tasks/0")
    page.sees("pre", "onerror")
    assert page.count("main img") == 0


def test_a_changed_limit_shortens_the_wait(page, cluster):
    task = {"task": "echo", "key": "shop.example", "limit": {"rate_per_s": 0.5}}
    batch = cluster.submit(*[task] * 300, name="polite")
    page.open("/hosts")
    page.sees("td.key", "shop.example")
    page.open(f"/batches/{batch}")
    page.sees(".reasons", "shop.example")
    page.click(".reasons button", "Change limit")
    page.write("dialog input[name=rate]", "100000")
    page.click("dialog button", "Change limit")
    page.sees("main .state", "done")


def test_failures_run_again(page, cluster):
    fail = {"task": "fail", "args": {"code": "assertion", "message": "<b>no</b>"}}
    batch = cluster.submit(fail, fail, echo(1), name="half")
    page.open(f"/batches/{batch}")
    page.sees(".failures", "<b>no</b>")
    page.click("button", "Rerun 2 failed")
    page.sees(".about", f"Rerun of batch {batch}")
    page.open(f"/batches/{batch}")
    page.click("button", "Rerun 2 failed")
    page.sees(".notices", "nothing was sent")


def test_warnings_are_shown(page, cluster):
    batch = cluster.submit(echo("{{$secret.KEY}}"), name="warned", secrets={"KEY": "Planted7Word"})
    page.open("/")
    page.sees("td.name .state.partial", "done, warnings: 1")
    page.open(f"/batches/{batch}")
    page.sees(".failures .code", "masked")
    page.sees(".results .state.partial", "masked")
    page.open(f"/batches/{batch}/tasks/0")
    page.sees("section p", "masked: ")


def test_failing_attempts_are_shown_across_hosts(page, cluster):
    def fail(n):
        return {"task": "fail", "attempts": 8, "args": {"code": "connect", "message": f"GET http://h{n}.example/"}}

    batch = cluster.submit(*map(fail, range(5)), name="outage")
    page.open(f"/batches/{batch}")
    page.sees(".failures", "5 hosts")
    page.sees(".failures", "being retried")
    page.click("button", "Cancel")
    page.click("dialog button.grave", "Cancel")
    page.sees("main .state", "cancelled")


def test_the_failures_of_one_host_run_again(page, cluster):
    def fail(host):
        return {"task": "fail", "args": {"code": "assertion", "message": f"GET http://{host}/ gave no price"}}

    batch = cluster.submit(fail("a.example"), fail("a.example"), fail("b.example"), name="two shops")
    page.open(f"/batches/{batch}")
    page.click(".failures button", "Rerun all 2")
    page.sees(".about", f"Rerun of batch {batch}")
    page.sees(".sum", "2")


def test_a_task_is_found_by_its_own_id(page, cluster):
    batch = cluster.submit(*[{**echo(number), "id": f"mine-{number}"} for number in range(5)])
    page.open(f"/batches/{batch}")
    page.write("input[name=task]", "mine-9")
    page.click(".find option", "by id")
    page.click(".find button", "Show")
    page.sees(".find", "No task in this batch has the id mine-9")
    page.write("input[name=task]", "mine-3")
    page.click(".find button", "Show")
    page.sees("h1", "Task 3")


def test_a_task_shows_its_traceback_and_output(page, cluster):
    batch = cluster.submit(*({"task": "price", "args": {"text": text}} for text in (MARKUP, "1.5")))
    page.open(f"/batches/{batch}/tasks/0")
    traceback = page.sees("section", "Traceback (most recent call last):\n")
    assert "in price\n    return float(text)" in traceback
    assert "ValueError: could not convert string to float: '<img" in traceback
    assert f"parsing {MARKUP}" in page.sees("section", "Last output")
    assert page.count("main img") == 0
    page.open(f"/batches/{batch}/tasks/1")
    assert "parsing 1.5" in page.sees("section", "Last output")
    assert "Traceback" not in page.texts("h2")


def test_a_batch_is_one_file(page, cluster, tmp_path):
    batch = cluster.submit(echo(1), name=MARKUP)
    page.open(f"/batches/{batch}")
    page.sees("main .state", "done")
    link = page.driver.find_element("link text", "Save report").get_attribute("href")
    file = tmp_path / "report.html"
    fetch = "const done = arguments[1]; fetch(arguments[0]).then(answer => answer.text()).then(done)"
    file.write_text(page.driver.execute_async_script(fetch, link))
    page.open(file.as_uri())
    page.sees("h1", MARKUP)
    page.sees(".sum", "1")


def test_a_node_that_dies_is_seen_at_once(page, cluster):
    page.open("/nodes")
    page.sees("h1", "All nodes are healthy (3)")
    os.kill(cluster.pids["node-2"], signal.SIGKILL)
    page.sees("h1", "1 of 3 nodes is unhealthy")
    assert "node-2" in page.sees("tbody", "node-2")
    page.click("td.name a", "node-2")
    page.sees("h1", "node-2 is")
    page.open("/nodes?state=dead")
    page.sees("td.name", "node-2")
    assert page.count("td.name") == 1
    # What is chosen stands in the address: it is there when one comes back.
    page.click("td.name a", "node-2")
    page.sees("h1", "node-2 is")
    page.driver.back()
    page.sees("h1", "1 of 3 nodes is unhealthy")
    assert page.until(lambda: page.count("td.name") == 1)
