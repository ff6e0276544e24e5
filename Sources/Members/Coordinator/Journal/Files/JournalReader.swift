import Batch
package import Clockwork
import Loop

/// Reads a batch's results from a journal's folder, whether a coordinator uses it or not. Blocks.
package enum JournalReader {
  package struct Failure: Error, Equatable {
    /// The cause and the way out, for people.
    package let text: String
  }

  /// - Parameters:
  ///   - path: the folder that a coordinator has as `--data`.
  ///   - after: results up to this `seq` are left out.
  ///   - take: gets each result's line of NDJSON, line break included, and says whether it wants more.
  /// - Returns: what of the log could not be read, for people; nil for nothing.
  package static func readResults(
    of id: UUIDv7, in path: String, after: Int, _ take: (ArraySlice<UInt8>) -> Bool
  ) throws(Failure) -> String? {
    let folder = JournalFolder(path: path)
    var found = FoundResults(after: after)
    let read: JournalFolder.Scan?
    // First: a batch that ends meanwhile has more results than this says, not fewer.
    let ended = try? folder.readEnded(id)?.batch
    do throws(FileError) {
      read = try folder.scan(LogID(id, .results)) { _, payload in found.take(payload, take) }
    } catch {
      throw Failure(text: error.text)
    }
    // A batch that has lost the log of its tasks has its results still.
    guard read != nil || Directory.exists(folder.path(of: id)) else {
      throw Failure(text: "\(path) contains no batch \(id.text); `ls \(path)/batches` lists its batches")
    }
    if ended?.isGone == true {
      throw Failure(text: "the results of batch \(id.text) were deleted by retention (--keep)")
    }
    // Who wants no more is told nothing of the rest.
    guard !found.isBrokenOff else { return nil }
    var damage: [String] = []
    if let scanner = read?.scanner {
      if let first = scanner.damage.first {
        let place = "\(scanner.damagedBytes) bytes of results.log are corrupt, starting at byte \(first.offset)"
        damage.append("\(place): their records are lost")
      }
    } else {
      damage.append("results.log is missing")
    }
    // Each task of an ended batch has one.
    if let total = ended?.outcome.progress.counts.total, found.count < total {
      damage.append("\(total - found.count) of \(total) results are missing")
    }
    return damage.isEmpty ? nil : damage.joined(separator: "; ")
  }
}

/// Results as they stand in their log, each once.
private struct FoundResults {
  let after: Int
  private var newest = 0
  private(set) var count = 0
  private(set) var isBrokenOff = false

  init(after: Int) { self.after = after }

  mutating func take(_ payload: ArraySlice<UInt8>, _ take: (ArraySlice<UInt8>) -> Bool) -> Bool {
    // They stand in their order: what does not is there a second time.
    guard case .result(let result)? = JournalRecord(payload), Int(result.seq) > newest else { return true }
    newest = Int(result.seq)
    count += 1
    guard newest > after else { return true }
    isBrokenOff = !take(result.line)
    return !isBrokenOff
  }
}
