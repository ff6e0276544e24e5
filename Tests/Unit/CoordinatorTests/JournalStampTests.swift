import Batch
import Loop
import Testing

@testable import Coordinator
@testable import Journals

@Suite struct JournalStampTests {
  /// What a copy's stamp contains: the birth time of a file that is older than itself.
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

  @Test("a stamp that was read is renewed once, and only if the journal changes")
  func readers() throws {
    try withJournal { terms, stamp, path in
      let keeper = StampKeeper(stamp, log: .silent)
      func renews(_ step: () -> Void) throws -> Bool {
        let before = try FileStatus(at: path)
        step()
        return try FileStatus(at: path) != before
      }
      _ = try terms.advance(identity: "c")
      _ = File.text(at: "\(terms.directory)/term")
      #expect(try !renews(keeper.willChange))
      _ = File.text(at: path)
      #expect(
        try [renews(keeper.willChange), renews(keeper.willChange), renews(keeper.check)] == [true, false, false])
      // A slow copy reaches the stamp after the last change.
      _ = File.text(at: path)
      #expect(try renews(keeper.check))
      // The journal is idle now.
      _ = File.text(at: path)
      #expect(try [renews(keeper.check), renews(keeper.willChange)] == [false, true])
    }
  }

  @Test("a stamp that cannot be watched is renewed before each change")
  func unwatched() throws {
    try withJournal { terms, _, _ in
      let stamp = JournalStamp(directory: "\(terms.directory)/late")
      let keeper = StampKeeper(stamp, log: .silent)
      try Directory.create(stamp.directory)
      let times = try (0..<3).map { _ in
        keeper.willChange()
        return try FileStatus(at: "\(stamp.directory)/stamp").modified
      }
      #expect(Set(times).count == 3)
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
