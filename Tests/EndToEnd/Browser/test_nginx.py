"""The dashboard behind real nginx: under a sub-path, with TLS termination, buffering and the proxy's basic auth."""

import pathlib
import shutil
import socket
import subprocess

import pytest
from conftest import Page
from test_roles import log_in

CONFIGURATION = """
daemon off; master_process off; pid nginx.pid; error_log error.log;
events {}
http {
  access_log off;
  client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
  server {
    listen 127.0.0.1:PORT ssl;
    ssl_certificate cert.pem; ssl_certificate_key key.pem;
    auth_basic staff; auth_basic_user_file users;
    location / { access_log outside.log; return 404; }
    location /tools/ignareo/ { proxy_pass UPSTREAM/; }
  }
}
"""
PREFIX = "/tools/ignareo"


@pytest.fixture
def nginx(harness, driver, tmp_path):
    """A function that starts nginx in front of a URL, and returns a page that has passed its basic auth."""
    program = shutil.which("nginx") or shutil.which("nginx", path="/usr/sbin")
    assert program, "these tests need nginx"
    processes = []

    def start(upstream):
        with socket.create_server(("127.0.0.1", 0)) as probe:
            port = probe.getsockname()[1]
        certificate = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=proxy -keyout key.pem -out cert.pem"
        subprocess.run(certificate.split(), check=True, capture_output=True)
        harness.write("users", ["ann:{PLAIN}secret"])
        harness.write("nginx.conf", [CONFIGURATION.replace("PORT", str(port)).replace("UPSTREAM", upstream)])
        processes.append(subprocess.Popen([program, "-p", tmp_path, "-c", "nginx.conf", "-e", "error.log"]))
        page = Page(driver, f"https://127.0.0.1:{port}{PREFIX}")
        page.until(lambda: socket.create_connection(("127.0.0.1", port)).close() is None)
        page.open(page.url.replace("://", "://ann:secret@") + "/")
        return page

    yield start
    driver.get("about:blank")
    for process in processes:
        process.terminate()
        process.wait()


def test_every_page_works_under_a_sub_path(fresh, nginx):
    page = nginx(fresh.url)
    page.sees("h1", "Ready for the first batch")
    page.click(".end button", "Submit a batch")
    page.write("textarea", '{"task":"echo","args":"hello","key":"shop.example"}')
    page.click("dialog button", "Submit")
    page.sees(".results td.value", "hello")
    batch = page.driver.current_url.partition(PREFIX)[2]
    node = next(iter(page.until(lambda: page.column(".results td.node"))))

    views = {"/": "td.name", "/batches": "td.name", batch: ".results td", f"{batch}/tasks/0": ".sentence"}
    views |= {"/nodes": "td.name", f"/nodes/{node}": ".evidence", "/hosts": "td.key"}
    links = """return [...document.querySelectorAll("[href]:not([target])")].map(node => new URL(node.href).pathname)"""
    for path, content in views.items():
        page.open(path)
        page.sees(content, "")
        page.sees(".live", "live")
        assert [link for link in page.driver.execute_script(links) if not link.startswith(f"{PREFIX}/")] == []
    page.click("nav a", "Batches")
    page.click("td.name a")
    page.sees(".head .state", "done")
    assert page.driver.current_url == page.url + batch
    assert pathlib.Path("outside.log").read_text() == ""
    page.check_log()


def test_login_and_logout_work_behind_the_proxys_password(secured, nginx):
    direct, clients = secured
    batch = clients["ann"].submit(*[{"task": "echo", "key": "shop.example", "limit": {"rate_per_s": 0.01}}] * 3)
    page = nginx(direct.url)
    log_in(page, clients["ann"], f"/batches/{batch}")
    assert page.driver.current_url == f"{page.url}/batches/{batch}"
    assert [cookie["path"] for cookie in page.driver.get_cookies()] == [PREFIX]
    page.click("button", "Pause")
    page.sees(".head .state", "paused")
    page.click("button", "Log out")
    page.until(lambda: page.count("input[name=token]"))
    assert page.driver.get_cookies() == []
