"""A cluster on this machine and a browser that looks at it, both of them once for all tests."""

import importlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import ssl
import subprocess
import sys
import threading
import urllib.request

import pytest
from selenium import webdriver
from selenium.common.exceptions import TimeoutException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.support.ui import WebDriverWait

HERE = pathlib.Path(__file__).resolve().parent
PROGRAM = shutil.which(os.environ.get("IGNAREO") or "ignareo")
# Far more than any step takes: a machine that is busy with a build may be slow.
PATIENCE_S = 40
SHOWN = r"""
return [...document.querySelectorAll(arguments[0])]
  .filter(node => (node.closest("select") ?? node).checkVisibility({opacityProperty: true, visibilityProperty: true}))
  .map(node => [node, (node.innerText ?? node.textContent).replace(/[\t\u00a0]/g, " ")])
"""


class Cluster:
    def __init__(self, ready, token=None, context=None):
        self.token, self.context = token, context
        self.url = ready["coordinator"]
        self.pids = {child["name"]: child["pid"] for child in ready["children"]}

    def ask(self, path, body=None, method=None):
        data = None if body is None else json.dumps(body).encode()
        headers = {"Content-Type": "application/json", "Accept": "application/json"}
        if self.token:
            headers["Authorization"] = f"Bearer {self.token}"
        request = urllib.request.Request(self.url + path, data, headers, method=method)
        with urllib.request.urlopen(request, timeout=PATIENCE_S, context=self.context) as answer:
            return json.load(answer)

    def submit(self, *tasks, **more):
        return self.ask("/batches", {"tasks": tasks, **more})["id"]


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    if PROGRAM is None:
        pytest.skip("needs the program: set IGNAREO=/path/to/ignareo, or put ignareo into PATH")
    folder = tmp_path_factory.mktemp("cluster")
    kept = {name: value for name, value in os.environ.items() if not name.startswith("IGNAREO")}
    worker = shlex.join([sys.executable, "-m", "ignareo", "work", f"{HERE}/prices.py:price"])
    kept.update(
        PYTHONPATH=str(HERE.parents[2] / "Cluster/python"),
        IGNAREO_WORKER=f"price=exec {worker}",
        IGNAREO_WORKER_PROCESSES="price=1",
    )
    with open(folder / "log", "wb") as log:
        command = [PROGRAM, "up", "--nodes", "3", "--http-port", "0"]
        up = subprocess.Popen(command, cwd=folder, env=kept, stdout=subprocess.PIPE, stderr=log)
    with up:
        timer = threading.Timer(PATIENCE_S, up.kill)
        timer.start()
        try:
            line = up.stdout.readline()
            timer.cancel()
            assert line, (folder / "log").read_text()
            yield Cluster(json.loads(line))
        finally:
            timer.cancel()
            up.send_signal(signal.SIGTERM)
            try:
                up.wait(PATIENCE_S)
            except subprocess.TimeoutExpired:
                up.kill()


class Page:
    """What a reader sees and does. Every look waits until what it looks for is there."""

    def __init__(self, driver, url):
        self.driver, self.url = driver, url
        self.log = []

    def open(self, path):
        """Chromium aborts every load when an interface appears or goes, as those of the network tests do."""

        def load():
            self.driver.get(path if "://" in path else self.url + path)
            if not any("ERR_NETWORK_CHANGED" in entry for entry in self.read_log()):
                return True
            # The same URL with a fragment would not be loaded again.
            self.driver.get("about:blank")
            return False

        self.until(load)

    def read_log(self):
        entries = [entry["message"] for entry in self.driver.get_log("browser")]
        self.log += entries
        return entries

    def check_log(self):
        """Fails for script errors and Content Security Policy violations, but not for error responses."""
        self.read_log()
        assert [entry for entry in self.log if "Failed to load resource" not in entry] == []

    def until(self, holds):
        """The page changes while it is read: what has just gone is looked for again."""
        try:
            return WebDriverWait(self.driver, PATIENCE_S, 0.1, [Exception]).until(lambda _: holds())
        except TimeoutException:
            pytest.fail(f"it never came; the page shows {self.texts('body')}")

    def texts(self, selector):
        return [text for _, text in self.shown(selector) if text]

    def shown(self, selector):
        """The visible elements with their text. Selenium would send a large script to the browser for each one."""
        found = self.driver.execute_script(SHOWN, selector)
        return [(node, re.sub(r"\s*\n", "\n", text.strip())) for node, text in found]

    def sees(self, selector, part):
        """Waits for an element with this text in it, and gives the whole of it."""
        return self.until(lambda: next(text for text in self.texts(selector) if part in text))

    def click(self, selector, part=""):
        def click():
            next(element for element, text in self.shown(selector) if part in text).click()
            return True

        self.until(click)

    def write(self, selector, text):
        field = self.until(lambda: self.driver.find_element(By.CSS_SELECTOR, selector))
        field.clear()
        field.send_keys(text)

    def column(self, selector):
        """The texts of many elements in one call to the browser."""
        script = "return [...document.querySelectorAll(arguments[0])].map(node => node.textContent)"
        return self.driver.execute_script(script, selector)

    def count(self, selector):
        return len(self.driver.find_elements(By.CSS_SELECTOR, selector))


@pytest.fixture(scope="session")
def driver():
    options = webdriver.ChromeOptions()
    # Chromium without its window and toolbars, which would take a quarter of these tests' CPU time.
    options.binary_location = shutil.which("chromium-headless-shell") or ""
    arguments = ["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--lang=en"]
    for argument in [*arguments, "--window-size=1400,1000"]:
        options.add_argument(argument)
    # The secured cluster and nginx have certificates that the tests make.
    options.accept_insecure_certs = True
    driver = webdriver.Chrome(options=options, service=Service(shutil.which("chromedriver")))
    yield driver
    driver.quit()


@pytest.fixture
def page(cluster, driver):
    page = Page(driver, cluster.url)
    yield page
    page.check_log()


@pytest.fixture
def harness(monkeypatch, tmp_path):
    """The helpers of the tests of whole jobs, in an empty working directory."""
    if PROGRAM is None:
        pytest.skip("needs the program: set IGNAREO=/path/to/ignareo, or put ignareo into PATH")
    monkeypatch.syspath_prepend(HERE.parent / "Jobs")
    module = importlib.import_module("harness")
    monkeypatch.setattr(module, "PROGRAM", os.path.abspath(PROGRAM))
    monkeypatch.chdir(tmp_path)
    return module


@pytest.fixture
def fresh(harness, driver):
    """A coordinator and one node for a single test, which may kill them."""
    cluster = harness.Cluster()
    yield cluster
    driver.get("about:blank")
    driver.get_log("browser")
    cluster.close()


@pytest.fixture
def solo(fresh, driver):
    """A page and an API client for the `fresh` cluster."""
    page = Page(driver, fresh.url)
    yield page, Cluster({"coordinator": fresh.url, "children": []})
    page.check_log()


@pytest.fixture
def secured_members(harness):
    """A secured coordinator and node, with their CA in `ca/`, and the tokens of reader, ann, bob and admin."""

    def run(*words):
        done = harness.ignareo(*words)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    class Members(harness.Cluster):
        def member(self, role, *words, directory=None):
            directory = directory or ("ca/worker" if role == "node" else "ca/main")
            return super().member(role, *words, "--secure", directory)

    run("certs", "init", "ca")
    roles = {"reader": "read", "ann": "submit", "bob": "submit", "admin": "operate"}
    tokens = {name: run("token", "new", "--secure", "ca", "--name", name, "--role", roles[name]) for name in roles}
    run("certs", "issue", "main", "worker", "--host", "127.0.0.1", "--secure", "ca")
    members = Members()
    yield members, tokens
    members.close()


@pytest.fixture
def secured(secured_members, driver):
    """A page of the secured cluster, and an API client for each of its tokens."""
    members, tokens = secured_members
    ready = {"coordinator": members.url.replace("http:", "https:"), "children": []}
    context = ssl.create_default_context(cafile="ca/authorities.pem")
    page = Page(driver, ready["coordinator"])
    yield page, {name: Cluster(ready, token, context) for name, token in tokens.items()}
    driver.delete_all_cookies()
    driver.get("about:blank")
    page.check_log()
