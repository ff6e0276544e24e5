"""The memory of the dashboard's page in front of a working cluster, now and then for an hour:

IGNAREO=.build/release/ignareo python Tests/EndToEnd/Browser/hour.py [MINUTES]

One browser shows the overview, another a batch that lasts longer than this does. Garbage is collected before each look.
A line has the minute, the page, the heap of its scripts, the elements in its document, and the memory of its process.
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request

from browser import open_browser, renderer

MIB = 1 << 20


def memory(driver):
    """What the page's process shares with others counts in part."""
    rollup = pathlib.Path(f"/proc/{renderer(driver)}/smaps_rollup").read_text()
    return int(rollup.partition("\nPss:")[2].split()[0]) * 1024


def look(driver):
    driver.execute_cdp_cmd("HeapProfiler.collectGarbage", {})
    heap = driver.execute_cdp_cmd("Runtime.getHeapUsage", {})["usedSize"]
    elements = driver.execute_script("return document.querySelectorAll('*').length")
    return f"heap {heap / MIB:.2f} MiB, {elements} elements, process {memory(driver) / MIB:.0f} MiB"


def submit(url, name, tasks):
    body = json.dumps({"name": name, "tasks": tasks}).encode()
    request = urllib.request.Request(url + "/batches", body, {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=60) as answer:
        return json.load(answer)["id"]


def shop(number, rate):
    key = f"shop-{number}.example"
    return {"task": "sleep", "args": {"seconds": 0.02 + number / 100}, "key": key, "limit": {"rate_per_s": rate}}


def burst():
    """Work of a few seconds at 20 hosts, of which some fails."""
    broken = {"task": "fail", "args": {"code": "timeout", "message": "too slow"}, "key": "shop-1.example"}
    return [shop(number % 20, 50) for number in range(480)] + [broken] * 20


def main():
    minutes = float(sys.argv[1]) if len(sys.argv) > 1 else 60
    program = os.path.abspath(os.environ.get("IGNAREO") or shutil.which("ignareo") or "ignareo")
    folder = tempfile.mkdtemp()
    command = [program, "up", "--nodes", "3", "--http-port", "0", "--log-level", "error"]
    up = subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE)
    browsers = {}
    try:
        url = json.loads(up.stdout.readline())["coordinator"]
        slow = [shop(20 + number % 30, 0.2) for number in range(int(minutes * 60 * 8))]
        long = submit(url, "long", slow)
        for name, address in {"overview": url, "batch": f"{url}/batches/{long}"}.items():
            browsers[name] = open_browser()
            browsers[name].get(address)
        start = last = time.monotonic()
        while time.monotonic() - start < minutes * 60 + 5:
            submit(url, "burst", burst())
            if time.monotonic() >= last:
                for name, driver in browsers.items():
                    print(f"{(time.monotonic() - start) / 60:5.1f} min  {name:8}  {look(driver)}", flush=True)
                last += minutes * 60 / 12
            time.sleep(5)
    finally:
        for driver in browsers.values():
            driver.quit()
        up.terminate()
        up.wait(60)
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main()
