"""Jobs on file systems with quirks, which a preloaded library adds to the C library's calls."""

import errno
import os
import pathlib
import subprocess

import pytest
from harness import PROGRAM, Site, ignareo, post, results, write
from namespaces import Processes

SHIM = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static const char *path_of(int file, char path[4096]) {
  char link[64];
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  ssize_t length = readlink(link, path, 4095);
  path[length < 0 ? 0 : length] = 0;
  return path;
}

int fsync(int file) {
  char path[4096];
  struct stat status;
  int is_chosen = !getenv("ONLY") || strcmp(path_of(file, path), getenv("ONLY")) == 0;
  if (getenv("NO_DIRECTORY_SYNC") && is_chosen && fstat(file, &status) == 0 && S_ISDIR(status.st_mode)) {
    errno = atoi(getenv("NO_DIRECTORY_SYNC"));
    return -1;
  }
  int log = open("synced", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  dprintf(log, "%s\n", path_of(file, path));
  close(log);
  return syscall(SYS_fsync, file);
}

int linkat(int from, const char *path, int to, const char *destination, int flags) {
  if (!getenv("NO_LINKS")) return syscall(SYS_linkat, from, path, to, destination, flags);
  errno = EPERM;
  return -1;
}

long syscall(long number, ...) {
  if (number == SYS_renameat2 && getenv("NO_LINKS")) {
    errno = EINVAL;
    return -1;
  }
  long words[6];
  va_list arguments;
  va_start(arguments, number);
  for (int index = 0; index < 6; index++) words[index] = va_arg(arguments, long);
  va_end(arguments);
  long (*next)(long, ...) = dlsym(RTLD_NEXT, "syscall");
  return next(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
  char path[4096];
  if (getenv("FULL") && strstr(path_of(file, path), getenv("FULL"))) return 0;
  return syscall(SYS_pwrite64, file, bytes, count, offset);
}
"""


@pytest.fixture(scope="module")
def shim(tmp_path_factory):
    library = tmp_path_factory.mktemp("shim") / "shim.so"
    subprocess.run(["clang", "-shared", "-fPIC", "-o", library, "-xc", "-"], input=SHIM, text=True, check=True)
    return {"LD_PRELOAD": str(library)}


@pytest.mark.parametrize(
    ("flags", "parents"),
    [(["-o", "out.ndjson"], ["."]), (["--events", "--resume", "a/b"], [".", "a", "a/b"])],
)
def test_the_state_directory_is_durable_before_the_first_write_is_sent(shim, flags, parents):
    synced = []

    def order(request):
        synced.extend(pathlib.Path("synced").read_text().splitlines())
        return 200

    done = ignareo("run", write("orders.ndjson", [post(Site(order).url)]), *flags, env=shim)
    assert done.returncode == 0, done.stderr
    assert {os.path.realpath(parent) for parent in parents} <= set(synced)


def test_a_job_runs_where_directories_cannot_be_synced(shim):
    site = Site()
    tasks = write("orders.ndjson", [post(site.url)])
    done = ignareo("run", tasks, "-o", "out.ndjson", env={**shim, "NO_DIRECTORY_SYNC": str(errno.EINVAL)})
    assert done.returncode == 0, done.stderr
    assert [result["status"] for result in results(pathlib.Path("out.ndjson").read_text())] == ["ok"]
    assert len(site.requests) == 1


def test_a_job_runs_where_only_its_parent_cannot_be_synced(shim):
    env = {**shim, "NO_DIRECTORY_SYNC": str(errno.EOPNOTSUPP), "ONLY": os.getcwd()}
    assert ignareo("run", Site().url, "-o", "out.ndjson", env=env).returncode == 0


def test_a_download_whose_write_stores_nothing_reports_a_full_disk(shim):
    done = ignareo("run", f"{Site().url}/file.txt", "--save", "saved/", env={**shim, "FULL": "/saved/"})
    assert done.returncode == 1
    assert "no space left on device" in done.stderr + done.stdout
    assert list(pathlib.Path("saved").glob("*.txt")) == []


def test_downloads_replace_no_other_file_without_exclusive_renames_and_links(shim):
    site = Site(lambda request: (200, request.path))
    os.mkdir("saved")
    os.symlink("missing", "saved/b.txt")
    urls = [site.url + path for path in ["/1/a.txt", "/2/a.txt", "/b.txt"]]
    done = ignareo("run", *urls, "--save", "saved/", env={**shim, "NO_LINKS": "1"})
    assert done.returncode == 0, done.stderr
    saved = sorted(pathlib.Path("saved", row["value"]["path"]).read_text() for row in results(done.stdout))
    assert (saved, os.path.islink("saved/b.txt")) == (["/1/a.txt", "/2/a.txt", "/b.txt"], True)


def test_a_job_runs_on_a_file_system_without_a_size(request):
    processes = Processes()
    request.addfinalizer(processes.close)
    job = f"{PROGRAM} run {Site().url} -o ram/out.ndjson >&2; cat ram/out.ndjson"
    output = processes.machine().shell(f"mkdir ram; mount -t ramfs none ram; {job}")
    assert [row["status"] for row in results(output)] == ["ok"]
