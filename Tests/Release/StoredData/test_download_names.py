"""Downloads that share a name, from the releases that gave the plain name to the first of them."""

import os

from archives import recorded
from harness import Site, ignareo, results, write


def download(where):
    done = ignareo("run", "urls.txt", "--store", "files", "--save", "logos/", *where)
    assert done.returncode == 0, done.stderr
    return [result["value"]["path"] for result in results(done.stdout)]


@recorded("shared-names", ["bcc77c34", "6bb1acf2"])
def test_stored_files_keep_their_names(archive):
    site = Site(lambda request: (200, request.path, {"Content-Type": "image/png"}))
    write("urls.txt", [f"{site.url}/{n}/logo.png" for n in range(4)])
    where = archive.use_cluster(node_flags=("--store", "files=store"))
    if archive.is_recording:
        archive.notes["paths"] = download(where)
    archive.upgrade()
    assert "logos/logo.png" in archive.notes["paths"]
    assert (download(where), len(os.listdir("store/logos"))) == (archive.notes["paths"], 4)
