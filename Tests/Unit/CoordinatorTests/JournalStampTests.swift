import Batch
import Clockwork
import Loop
import Testing

@testable import Coordinator
@testable import Journals

@Suite struct JournalStampTests {
  /// The content of a copy's stamp: the birth time of a file that is older than itself.
  private static let foreign = Array("1 0\n".utf8)

  private struct Data {
    let directory: JournalDirectory
    let log = LogID(UUIDv7(at: WallClock.now, random: 0, 0), .tasks)

    var stamp: JournalStamp { JournalStamp(directory: directory.path) }

    /// Starts as a coordinator does.
    func start(terms: String = "", recover: () -> Void = {}) throws -> (keeper: StampKeeper, term: JournalTerm) {
      let keeper = StampKeeper(directory, log: .silent)
      try keeper.start(recover)
      let term = try TermFile(directory: directory.path + terms, stamp: stamp).advance(identity: "c")
      keeper.record([])
      return (keeper, term)
    }

    func commit(_ count: Int, to log: LogID, at offset: Int = 0, _ keeper: StampKeeper) {
      let group = [JournalWrite(log: log, offset: offset, parts: [ArraySlice(repeating: 1, count: count)])]
      #expect(keeper.commit(group, indispensable: [log.owner]) == [nil])
    }
  }

  private func withData(_ body: (Data) throws -> Void) throws {
    let temporary = TemporaryDirectory()
    defer { temporary.remove() }
    let directory = JournalDirectory(path: temporary.path)
    try Directory.create(directory.batches)
    try body(Data(directory: directory))
  }

  @Test("a missing, an empty and a renewed stamp are no evidence of a copy")
  func original() throws {
    try withData { data in
      let (keeper, term) = try data.start()
      #expect(!term.isRestored && !File.text(at: data.stamp.main.path).isEmpty)
      keeper.renew()
      #expect(try !data.start().term.isRestored)
      try AtomicFile.write([], to: data.stamp.main.path)
      #expect(try !data.start().term.isRestored)
    }
  }

  @Test("two stamps never share the second of modification, which is all that rsync compares")
  func modificationTimes() throws {
    try withData { data in
      let keeper = try data.start().keeper
      let seconds = try (0..<5).map { _ in
        keeper.renew()
        return try FileStatus(at: data.stamp.main.path).modified.components.seconds
      }
      #expect(Set(seconds).count == 5)
    }
  }

  @Test("a live stamp that is being read is renewed once, and nothing else in the directory changes")
  func readers() throws {
    try withData { data in
      let keeper = try data.start().keeper
      let live = data.stamp.live.path
      func changes() throws -> [String] {
        let before = try [live, data.directory.path].map { (path: $0, status: try FileStatus(at: $0)) }
        keeper.record([])
        return try before.filter { try FileStatus(at: $0.path) != $0.status }.map(\.path)
      }
      _ = try changes()
      #expect(try changes().isEmpty)
      let reader = try File(live)
      let copy = try reader.read(1_000, at: 0)
      #expect(try [changes(), changes()] == [[live], []])
      withExtendedLifetime(reader) {}
      try File(live, [.writeOnly, .truncate]).write(copy[...])
      #expect(try data.stamp.isCopy)
    }
  }

  @Test("a stamp that cannot be watched is renewed each time")
  func unwatched() throws {
    try withData { data in
      let late = JournalDirectory(path: "\(data.directory.path)/late")
      let keeper = StampKeeper(late, log: .silent)
      try Directory.create(late.path)
      try keeper.start {}
      let times = try (0..<3).map { _ in
        keeper.record([])
        return try FileStatus(at: JournalStamp(directory: late.path).live.path).modified
      }
      #expect(Set(times).count == 3)
    }
  }

  @Test("the live stamp of data that was moved without its stamp never becomes evidence")
  func moved() throws {
    try withData { data in
      try Directory.create(data.stamp.live.directory)
      try AtomicFile.write(Self.foreign, to: data.stamp.live.path)
      #expect(try !data.start().term.isRestored)
      #expect(try !data.stamp.isCopy && Directory.exists(data.stamp.main.path))
    }
  }

  @Test("the doubt about a copy outlives its stamp and a crash")
  func copy() throws {
    try withData { data in
      try AtomicFile.write(Self.foreign, to: data.stamp.main.path)
      #expect(try data.start().term.isRestored && data.stamp.main.isCopy == false && data.stamp.live.isCopy == false)
      #expect(try data.start().term.isRestored)
    }
  }

  @Test("a copy keeps its stamp while the term cannot be stored")
  func unsaved() throws {
    try withData { data in
      try AtomicFile.write(Self.foreign, to: data.stamp.main.path)
      let (keeper, term) = try data.start(terms: "/missing")
      keeper.renew()
      #expect(try term.isRestored && term.isUnsaved && data.stamp.isCopy)
    }
  }

  @Test("a log that has lost a commit is evidence, across restarts and until the term is stored")
  func shortened() throws {
    try withData { data in
      data.commit(10, to: data.log, try data.start().keeper)
      #expect(try !data.start().term.isRestored)
      try data.directory.truncate(data.log, at: 9)
      #expect(try data.start(terms: "/missing").term.isRestored)
      #expect(try data.start().term.isRestored)
    }
  }

  @Test("the truncations of a coordinator and of its recovery are no evidence, even right before a crash")
  func truncations() throws {
    try withData { data in
      let keeper = try data.start().keeper
      data.commit(10, to: data.log, keeper)
      keeper.willTruncate(data.log, at: 8)
      try data.directory.truncate(data.log, at: 8)
      let second = try data.start {
        try? data.directory.truncate(data.log, at: 4)
        #expect((try? data.start())?.term.isRestored == false)
      }
      #expect(!second.term.isRestored)
    }
  }

  @Test("a batch with an old ID is listed before its first write, so that a crash after it is no evidence")
  func oldID() throws {
    try withData { data in
      let log = LogID(UUIDv7(at: Timestamp(milliseconds: 1), random: 0, 0), .tasks)
      data.commit(1, to: log, try data.start().keeper)
      let lines = File.text(at: data.stamp.live.path).split(separator: "\n").filter { $0.hasPrefix("tasks") }
      #expect(lines == ["tasks \(log.owner.text) 0", "tasks \(log.owner.text) 1"])
    }
  }

  @Test("a missing batch is evidence while it is indispensable, also after a restart", arguments: [true, false])
  func missing(isIndispensable: Bool) throws {
    try withData { data in
      data.commit(10, to: data.log, try data.start().keeper)
      try data.start().keeper.record(isIndispensable ? [] : [.indispensable(data.log.owner, false)])
      try data.directory.remove(data.log.owner)
      #expect(try data.start().term.isRestored == isIndispensable)
    }
  }

  @Test("a start that cannot list the journal leaves no evidence")
  func unlisted() throws {
    try withData { data in
      data.commit(10, to: data.log, try data.start().keeper)
      try AtomicFile.write([], to: data.directory.pools)
      try #require((try? data.directory.owners) == nil)
      #expect(try !data.start().term.isRestored)
      try Directory.removeFile(data.directory.pools)
      #expect(try !data.start().term.isRestored)
    }
  }

  @Test("a torn end is no evidence, and hides none")
  func tornEnd() throws {
    try withData { data in
      data.commit(10, to: data.log, try data.start().keeper)
      try AtomicFile.write([1, 2, 3], to: data.directory.path(of: LogID(data.log.owner, .ended)))
      #expect(try !data.start().term.isRestored && !data.start().term.isRestored)
      try data.directory.truncate(data.log, at: 9)
      #expect(try data.start().term.isRestored)
    }
  }

  @Test("a stamp that was deleted is renewed too")
  func deleted() throws {
    try withData { data in
      let keeper = try data.start().keeper
      keeper.record([])
      try Directory.removeFile(data.stamp.main.path)
      keeper.renew()
      #expect(try data.stamp.main.isCopy == false)
    }
  }

  @Test("the live stamp stays small")
  func bounded() throws {
    try withData { data in
      let keeper = try data.start().keeper
      for round in 0..<30 { keeper.record((1...1_000).map { .length(data.log, round * 1_000 + $0) }) }
      #expect(try FileStatus(at: data.stamp.live.path).size < 1 << 20)
    }
  }
}
