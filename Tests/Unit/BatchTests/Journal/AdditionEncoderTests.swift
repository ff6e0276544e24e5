import Clockwork
import Testing

@testable import Batch

@Suite("the manifest of an addition") struct AdditionEncoderTests {
  private let batch = JournalBench.id(1)

  @Test("has the bytes of a manifest that is encoded whole", arguments: [true, false])
  func bytes(hasKey: Bool) {
    let digest = BatchManifest.Digest(first: .max, second: 2, count: 3)
    var manifest = BatchManifest(id: batch, name: "a \"}\"", createdAt: JournalBench.time)
    manifest.kind = .segment(QueueMembership(queue: batch, name: "q", holdsResults: true, optionsDigest: "d"))
    // A restored manifest has the members of the last addition.
    manifest.addedAt = JournalBench.time
    manifest.addition = BatchManifest.Addition(key: "earlier", digest: digest)
    let encoder = BatchManifest.AdditionEncoder(manifest)

    let later = Timestamp(milliseconds: JournalBench.time.milliseconds + 1)
    manifest.addedAt = later
    manifest.addition = hasKey ? BatchManifest.Addition(key: "k\n", owner: "o", digest: digest) : nil
    manifest.addition?.receipt = TaskReceipt(first: 7, duplicates: 1)
    #expect(encoder.bytes(addedAt: later, manifest.addition) == manifest.bytes)
  }

  @Test("says that tasks have ids from the first addition with one on")
  func ids() throws {
    let bench = JournalBench()
    var manifest = BatchManifest(id: batch, createdAt: JournalBench.time)
    manifest.isOpen = true
    bench.feed(.submit(bench.submission(manifest, []), bench.request()))
    bench.commit(.tasks)
    var stored: [Bool?] = []
    for task in [#"{"task":"a"}"#, #"{"task":"a","id":"1"}"#, #"{"task":"a"}"#] {
      let offer = TaskOffer([try TaskSpec(parsing: Array(task.utf8)[...])])
      bench.feed(.addTasks(batch, offer, at: JournalBench.time, bench.request()))
      bench.commit(.tasks)
      stored.append(bench.recover(batch).manifest?.hasIDs)
    }
    #expect(stored == [false, true, true])
  }
}
