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
