"""A release's credentials directory secures this cluster. The archived keys protect nothing else."""

import json

from archives import recorded, since
from harness import Cluster, ignareo, write
from test_reruns import ok


class SecuredMembers(Cluster):
    def __init__(self):
        self.members = []

    def start(self, role, name, *flags):
        return self.member(role, "--secure", f"cluster/{name}", *flags)[1]


@recorded("credentials", since("8998117"))
def test_certificates_and_tokens_stay_valid(archive):
    if archive.is_recording:
        ok("certs", "init", "cluster")
        for role in "submit", "read":
            archive.notes[role] = ignareo("token", "new", "--role", role, "--name", f"ci-{role}").stdout.strip()
        ok("certs", "issue", "main", "worker", "--host", "127.0.0.1")
    archive.upgrade()

    # One certificate is new, because the release's authority must sign as well as verify.
    ok("certs", "issue", "later", "--host", "127.0.0.1")
    archive.cluster = SecuredMembers()
    main = archive.cluster.start("coordinator", "main", "--data", "data")
    for name in "worker", "later":
        archive.cluster.start("node", name, "--join", main["gossip"], "--tag", f"name={name}")
    tasks = [json.dumps({"task": "echo", "where": {"name": name}}) for name in ("worker", "later")]
    submit = "submit", write("tasks.ndjson", tasks), "--coordinator", f"https://{main['http']}"
    ok(*submit, "--secure", "cluster")

    def submit_as(role):
        return ignareo(*submit, "--ca", "cluster/authorities.pem", env={"IGNAREO_TOKEN": archive.notes[role]})

    allowed, refused = submit_as("submit"), submit_as("read")
    assert allowed.returncode == 0, allowed.stderr
    assert refused.returncode != 0
    assert "role" in refused.stderr
