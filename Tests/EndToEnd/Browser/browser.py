"""A browser of one's own for figures, and the process that shows its page."""

import pathlib
import shutil

from selenium import webdriver
from selenium.webdriver.chrome.service import Service


def open_browser():
    options = webdriver.ChromeOptions()
    options.binary_location = shutil.which("chromium") or ""
    for argument in ("--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--lang=en"):
        options.add_argument(argument)
    options.add_argument("--window-size=1400,1000")
    return webdriver.Chrome(options=options, service=Service(shutil.which("chromedriver")))


def renderer(driver):
    """The page's own process: of those that the browser has ready, the one with most memory."""
    parents, sizes = {}, {}
    for status in pathlib.Path("/proc").glob("[0-9]*/stat"):
        try:
            fields = status.read_text().rpartition(")")[2].split()
            parents[int(status.parent.name)] = int(fields[1])
            if b"--type=renderer" in (status.parent / "cmdline").read_bytes():
                sizes[int(status.parent.name)] = int(fields[21])
        except OSError:
            continue

    def is_below(pid):
        while pid in parents and pid != driver.service.process.pid:
            pid = parents[pid]
        return pid == driver.service.process.pid

    return max((pid for pid in sizes if is_below(pid)), key=sizes.get)
