"""The batches in a release's directory go on under this coordinator."""

from archives import RELEASES, recorded
from group import posts
from harness import Site, until
from journals import Coordinator, directory_format
from test_full_store import post

STALLED = "/order/3"


def orders(site, release):
    """Three end, one is at the server when the cluster dies, and three stay in the coordinator."""
    if release == "65810a9":
        # It has no delays. In later releases, a task may wait for its limit on a node.
        return posts(site, "order", 7, key="shop", limit={"concurrency": 1})
    return posts(site, "order", 4) + posts(site, "order", 7, delay_s=600)[4:]


@recorded("half-done-batch", RELEASES)
def test_an_ended_batch_stays_and_a_half_done_one_finishes(archive):
    async def respond(request):
        if archive.is_recording and request.path == STALLED:
            await site.gate.wait()
        return 200

    site = Site(respond)
    ended = {"tasks": posts(site, "ended", 2)}
    if archive.is_recording:
        main = Coordinator(archive)
        main.add_node()
        batch = post(main, "/batches", ended, "kept")[1]["id"]
        archive.notes = {"ended": batch, "results": main.final_results(batch)}
        batch = post(main, "/batches", {"tasks": orders(site, archive.release)})[1]["id"]
        until(lambda: STALLED in site.paths())
        archive.notes |= {"half_done": batch, "early_results": main.wait_for_results(batch, 3)}
    archive.upgrade()

    # The release's node never returns, and its task would wait a minute for it.
    main, notes = Coordinator(archive, "--grace", "1"), archive.notes
    main.add_node()
    assert (main.results(notes["ended"]), directory_format()) == (notes["results"], 2)
    code, receipt, _ = post(main, "/batches", ended, "kept")
    assert (code, receipt["id"]) == (200, notes["ended"])
    results = main.final_results(notes["half_done"])
    assert results[:3] == notes["early_results"]
    statuses = sorted((result["index"], result["status"]) for result in results)
    assert statuses == list(enumerate(["ok"] * 3 + ["unknown"] + ["ok"] * 3))
    assert sorted(site.paths()) == ["/ended/0", "/ended/1", *(f"/order/{index}" for index in range(7))]
