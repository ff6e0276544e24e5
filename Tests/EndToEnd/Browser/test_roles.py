"""The dashboard of a secured cluster: login, logout, owners, and the buttons of each role."""

THROTTLED = {"task": "echo", "key": "shop.example", "limit": {"rate_per_s": 0.01}}
FAIL = {"task": "fail", "args": {"code": "assertion", "message": "no price"}}
ACTIONS = ("Submit a batch", "Pause", "Cancel batch", "Rerun 1 failed", "Rerun all", "Change limit", "Change", "Drain")


def log_in(page, client, path="/"):
    page.open(path)
    page.write("input[name=token]", client.token)
    page.click("form button")
    page.sees(".account", "Log out")


def test_each_role_sees_only_its_buttons(secured):
    page, clients = secured
    batch = clients["ann"].submit(FAIL, THROTTLED, THROTTLED, THROTTLED)
    views = {f"/batches/{batch}": (".failures", ".reasons"), "/hosts": ("td.key",), "/nodes": ("td.name",)}
    for name, expected in {"reader": (), "bob": ACTIONS[:1], "ann": ACTIONS[:-1], "admin": ACTIONS}.items():
        log_in(page, clients[name])
        page.sees(".account", name)
        buttons = []
        for path, parts in views.items():
            page.open(path)
            for part in parts:
                page.sees(part, "")
            if path == "/hosts" and "Change" in expected:
                page.sees("td button", "Change")
            buttons += [text.removesuffix(" 1 with assertion") for text in page.texts("button")]
        assert tuple(action for action in ACTIONS if action in buttons) == expected, name
        page.open(f"/batches/{batch}/tasks/0")
        page.sees(".sentence", "no price")
        assert ("Rerun" in page.texts("button")) == (name != "reader")
        page.click("button", "Log out")
        page.until(lambda: page.count("input[name=token]"))


def test_logout_ends_the_session(secured):
    page, clients = secured
    log_in(page, clients["reader"], "/nodes")
    page.click("button", "Log out")
    page.until(lambda: page.count("input[name=token]"))
    assert page.driver.get_cookies() == []
    page.open("/batches")
    assert page.count("input[name=token]") == 1


def test_batches_show_their_owner(secured):
    page, clients = secured
    for name in "ann", "bob":
        clients[name].submit({"task": "echo"}, name="prices")
    log_in(page, clients["reader"])
    page.until(lambda: page.column("td.owner") == ["bob", "ann"])
    assert page.driver.find_element("css selector", "td.owner").value_of_css_property("white-space") == "nowrap"
    page.click("nav a", "Batches")
    page.write("input[type=search]", "ann")
    page.until(lambda: page.column("td.owner") == ["ann"])
    page.click("td.name a")
    page.sees(".about", "submitted by ann")


def test_an_unauthenticated_cluster_has_no_logout(solo):
    page, _ = solo
    page.open("/")
    page.sees("button", "Submit a batch")
    assert page.count(".account") == 0
