import Batch
import Clockwork
import Loop
import Testing

@testable import Coordinator
@testable import Journals

@Suite struct UncachedWriteTests {
  /// A file store that records whether each write was meant for the page cache.
  private final class RecordingStore: JournalStore {
    private let files: FileStore
    private(set) var areCached: [Bool] = []
    var onFailureChanged: () -> Void = {}

    init(_ files: FileStore) { self.files = files }

    var directory: JournalDirectory { files.directory }
    var groupBytes: Int { files.groupBytes }
    var failure: JournalFailure? { files.failure }

    func commit(_ group: [JournalWrite], in lane: CommitLane, _ then: @escaping ([JournalFailure?]) -> Void) {
      areCached += group.map(\.isCached)
      files.commit(group, in: lane, then)
    }

    func truncate(_ log: LogID, at offset: Int, _ then: @escaping () -> Void) { files.truncate(log, at: offset, then) }
    func drop(_ owner: UUIDv7, leavesTombstone: Bool, _ then: @escaping () -> Void) {
      files.drop(owner, leavesTombstone: leavesTombstone, then)
    }
    func save(uptime: Int64) {}
    func close(_ then: @escaping () -> Void) { files.close(then) }
  }

  @Test("large writes to a long log bypass the page cache until its file is read, and lose no byte")
  func longLog() async throws {
    let directory = TemporaryDirectory()
    let loop = try EventLoop.start(name: "journal")
    defer {
      loop.stop()
      directory.remove()
    }
    try await loop.spawn { () async throws -> Void in
      let opening = try JournalOpening(directory.path)
      let log = JournalEngineTests.log
      let store = RecordingStore(try FileStore(opening.directory, on: loop, log: .silent))
      let test = TestEngine(try DurableEngine(store, on: loop, log: .silent), loop)
      func append(_ bytes: [UInt8]) async -> Bool? {
        test.engine.append(bytes, to: log)
        await test.makeDurable(log)
        return store.areCached.last
      }
      test.engine.create(log)
      // An odd size, so that writes begin and end within pages.
      let records = (1...3).map { [UInt8](repeating: $0, count: 1_000_003) }
      #expect(await append([UInt8](repeating: 0, count: JournalLimits.cachedBytes)) == true)
      #expect(await append(records[0]) == false)
      #expect(await append([9]) == true)
      #expect(await append(records[1]) == false)
      let written = records[0] + [9] + records[1]
      #expect(await test.read(log, from: JournalLimits.cachedBytes, count: written.count) == written)
      #expect(await append(records[2]) == true)
      await test.close()
      opening.close()
    }.value
  }
}
