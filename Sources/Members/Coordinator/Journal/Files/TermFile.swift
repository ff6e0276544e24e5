import Batch
import Clockwork
import Loop

/// `DIR/term`, the latest term of a journal in files, and `DIR/restored`, which marks data from a backup.
struct TermFile: Sendable {
  private static let maxBytes = 16 << 10

  let directory: String

  private var path: String { "\(directory)/term" }
  private var marker: String { "\(directory)/restored" }

  /// Whether `ignareo restore` has written the directory, and no coordinator has paused its batches since.
  var isRestored: Bool { Directory.exists(marker) }

  /// Blocks.
  ///
  /// - Returns: nil if there is none, or if it is corrupt. Nodes that know an earlier term then make the data look
  ///   stale, which is the safe side.
  func load() throws(JournalOpening.Refusal) -> JournalTerm? {
    let bytes: [UInt8]?
    do { bytes = try File.contentsIfExists(at: path, limit: Self.maxBytes) } catch { throw .init(text: error.text) }
    guard let bytes else { return nil }
    var term = JournalTerm(text: String(decoding: bytes, as: UTF8.self))
    if isRestored { term?.isRestored = true }
    return term
  }

  /// Begins the next term. A coordinator must start on a full disk too, so the term may come back unsaved. Blocks.
  func advance(identity: String) throws(JournalOpening.Refusal) -> JournalTerm {
    var term = JournalTerm(identity: identity, after: try load(), now: WallClock.now, token: .random(in: 0 ... .max))
    if isRestored { term.isRestored = true }
    term.isUnsaved = store(term) != nil
    return term
  }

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

  /// - Returns: the cause of a failure.
  private func store(_ term: JournalTerm) -> String? {
    // The write syncs the directory, and with it this removal.
    if !term.isRestored { try? Directory.removeFile(marker) }
    do throws(FileError) { try AtomicFile.write(Array("\(term.text)\n".utf8), to: path).requireDurable() } catch {
      return error.text
    }
    return nil
  }
}

extension JournalOpening {
  var termFile: TermFile { TermFile(directory: folder.path) }

  /// Blocks.
  func beginTerm(as name: String) throws(Refusal) -> JournalTerm { try termFile.advance(identity: identity(as: name)) }
}
