import Batch
import Clockwork
import Loop

/// Reads and writes two files of a file-based journal: `term`, which holds the latest term, and `restored`, which marks
/// data that was restored from a backup.
///
/// A term is one coordinator process's period of ownership of the journal. It has an increasing number (the epoch),
/// which nodes use to reject earlier processes.
struct TermFile: Sendable {
  private static let maxBytes = 16 << 10

  let directory: String
  /// Nil for the cache of a PostgreSQL journal, which is checked against the database.
  var stamp: JournalStamp?

  private var path: String { "\(directory)/term" }
  private var marker: String { "\(directory)/restored" }

  /// Whether `ignareo restore` has written the directory, and no coordinator has started and paused the restored
  /// batches yet. They are paused because their tasks may have run since the backup.
  var isRestored: Bool { Directory.exists(marker) }

  /// Makes the next coordinator on this directory pause its batches. Blocks.
  func markAsRestored() throws(FileError) {
    _ = try File(marker, [.writeOnly, .create])
    try Directory(directory).sync()
  }

  /// Reads the stored term. Blocks.
  ///
  /// - Returns: nil if the file is missing or corrupt. That is safe, because the data is then treated as stale if any
  ///   node knows an earlier term.
  func load() throws(JournalOpening.Refusal) -> JournalTerm? {
    let bytes: [UInt8]?
    do { bytes = try File.contentsIfExists(at: path, limit: Self.maxBytes) } catch { throw .init(text: error.text) }
    guard let bytes else { return nil }
    var term = JournalTerm(text: String(decoding: bytes, as: UTF8.self))
    if isRestored { term?.isRestored = true }
    return term
  }

  /// Begins the next term. A coordinator must be able to start on a full disk, so a failed write only sets `isUnsaved`
  /// on the returned term. Blocks.
  func advance(identity: String) throws(JournalOpening.Refusal) -> JournalTerm {
    var term = JournalTerm(identity: identity, after: try load(), now: WallClock.now, token: .random(in: 0 ... .max))
    let isCopy: Bool
    do { isCopy = try stamp?.isCopy == true } catch { throw .init(text: error.text) }
    if isRestored || isCopy { term.isRestored = true }
    term.isUnsaved = store(term) != nil
    return term
  }

  /// Returns a function that saves an updated term off the event loop, and calls back on the loop.
  func raiseEpoch(on loop: EventLoop) -> RaiseEpoch {
    { term, then in
      // Guarded by: the loop's thread.
      nonisolated(unsafe) let then = then
      loop.spawn {
        do throws(LoopError) { then(try await BlockingCall.run("journal-term", on: loop) { store(term) }) } catch {
          then("cannot \(error.description)")
        }
      }
    }
  }

  /// - Returns: the cause of a failure, or nil on success.
  private func store(_ term: JournalTerm) -> String? {
    // The write below syncs the directory, which also makes this removal durable.
    if !term.isRestored { try? Directory.removeFile(marker) }
    do throws(FileError) { try AtomicFile.write(Array("\(term.text)\n".utf8), to: path).requireDurable() } catch {
      return error.text
    }
    stamp?.discardEvidence()
    return nil
  }
}

extension JournalOpening {
  var termFile: TermFile { TermFile(directory: directory.path, stamp: JournalStamp(directory: directory.path)) }

  /// Begins the next term of this journal. Blocks.
  func beginTerm(as name: String) throws(Refusal) -> JournalTerm { try termFile.advance(identity: identity(as: name)) }
}
