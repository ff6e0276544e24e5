import Batch
import Loop
import Testing

@testable import Coordinator
@testable import Journals

@Suite struct JournalStampTests {
  /// The content of a copy's stamp: the birth time of a file that is older than itself.
  private static let foreign = Array("1 0\n".utf8)

  private func withJournal(_ body: (TermFile, JournalStamp, _ stampPath: String) throws -> Void) rethrows {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let stamp = JournalStamp(directory: directory.path)
    try body(TermFile(directory: directory.path, stamp: stamp), stamp, "\(directory.path)/stamp")
  }

  @Test("a missing, an empty and a renewed stamp are no evidence of a copy")
  func original() throws {
    try withJournal { terms, stamp, path in
      #expect(try !terms.advance(identity: "c").isRestored && !File.text(at: path).isEmpty)
      stamp.renew()
      #expect(try !terms.advance(identity: "c").isRestored)
      try AtomicFile.write([], to: path)
      #expect(try !terms.advance(identity: "c").isRestored)
    }
  }

  @Test("two stamps never share the second of modification, which is all that rsync compares")
  func modificationTimes() throws {
    try withJournal { _, stamp, path in
      let seconds = try (0..<5).map { _ in
        stamp.renew()
        return try FileStatus(at: path).modified.components.seconds
      }
      #expect(Set(seconds).count == 5)
    }
  }

  @Test("a live stamp that was read is renewed once, and nothing else in the directory changes")
  func readers() throws {
    try withJournal { terms, stamp, _ in
      let keeper = StampKeeper(stamp, log: .silent)
      let live = "\(stamp.liveDirectory)/stamp"
      func changes() throws -> [String] {
        let before = try [live, terms.directory].map { (path: $0, status: try FileStatus(at: $0)) }
        keeper.renewIfRead()
        return try before.filter { try FileStatus(at: $0.path) != $0.status }.map(\.path)
      }
      _ = try terms.advance(identity: "c")
      #expect(try changes().isEmpty)
      let copy = try File.contents(at: live)
      #expect(try [changes(), changes()] == [[live], []])
      try File(live, [.writeOnly, .truncate]).write(copy[...])
      #expect(try stamp.isCopy)
    }
  }

  @Test("a stamp that cannot be watched is renewed each time")
  func unwatched() throws {
    try withJournal { terms, _, _ in
      let stamp = JournalStamp(directory: "\(terms.directory)/late")
      let keeper = StampKeeper(stamp, log: .silent)
      try Directory.create("\(terms.directory)/late")
      let times = try (0..<3).map { _ in
        keeper.renewIfRead()
        return try FileStatus(at: "\(stamp.liveDirectory)/stamp").modified
      }
      #expect(Set(times).count == 3)
    }
  }

  @Test("the live stamp of data that was moved without its stamp never becomes evidence")
  func moved() throws {
    try withJournal { _, stamp, path in
      try Directory.create(stamp.liveDirectory)
      try AtomicFile.write(Self.foreign, to: "\(stamp.liveDirectory)/stamp")
      #expect(try !stamp.isCopy)
      stamp.renew()
      #expect(try !stamp.isCopy && Directory.exists(path))
    }
  }

  @Test("the doubt about a copy outlives its stamp and a crash")
  func copy() throws {
    try withJournal { terms, stamp, path in
      try AtomicFile.write(Self.foreign, to: path)
      #expect(try terms.advance(identity: "c").isRestored && !stamp.isCopy)
      #expect(try terms.advance(identity: "c").isRestored)
    }
  }

  @Test("a copy keeps its stamp while the term cannot be stored")
  func unsaved() throws {
    try withJournal { terms, stamp, path in
      try AtomicFile.write(Self.foreign, to: path)
      let term = try TermFile(directory: "\(terms.directory)/missing", stamp: stamp).advance(identity: "c")
      stamp.renew()
      #expect(try term.isRestored && term.isUnsaved && stamp.isCopy)
    }
  }
}
