import Glibc
import JSON
import Loop

/// `OUTPUT.ignareo/`. The lock on the output file keeps other commands out of it.
///
///     job.json           the `JobRecord`; replacing it is what commits a change
///     journal-N/         the embedded coordinator's, while round N runs; after that only for added tasks that failed
///     results-N.ndjson   all results up to round N in input order, if some failed or are not repeatable
struct JobDirectory: Sendable {
  let path: String

  init(output: String) { path = output + ".ignareo" }

  func journal(of record: JobRecord) -> String { "\(path)/journal-\(record.grownInRound ?? record.round)" }
  func results(ofRound round: Int) -> String { "\(path)/results-\(round).ndjson" }

  func load() throws(Failure) -> JobRecord? {
    guard let bytes = KernelFile.bytes(at: "\(path)/job.json", upTo: 1 << 16) else {
      if errno == ENOENT { return nil }
      throw Failure(errno, "cannot read \(path)/job.json")
    }
    guard let record = (try? JSONValue.parse(bytes)).flatMap(JobRecord.init) else {
      throw Failure("\(path)/job.json is corrupt or of a newer version; --fresh discards it")
    }
    return record
  }

  /// Commits the record, and then deletes what it does not need.
  func store(_ record: JobRecord) throws(Failure) {
    guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw Failure(errno, "cannot create \(path)") }
    do { _ = try FileReplacement.write(Array(record.json.line.utf8), to: "\(path)/job.json") } catch {
      throw Failure("cannot store the job's state: \(error)")
    }
    let needsJournal = record.failed == nil || record.failed != 0 && record.grownInRound != nil
    let needed = ["\(path)/job.json", results(ofRound: record.round - (record.failed == nil ? 1 : 0))]
    removeFiles(except: needed + (needsJournal ? [journal(of: record)] : []))
  }

  /// The record goes first, so that an interrupted removal leaves no job that lacks its journal.
  func remove() {
    unlink("\(path)/job.json")
    removeFiles(except: [])
    rmdir(path)
  }

  private func removeFiles(except needed: [String]) {
    for name in DirectoryListing.names(in: path)
    where ["job.json", "journal-", "results-"].contains(where: name.hasPrefix) && !needed.contains("\(path)/\(name)") {
      ScratchDirectory.remove("\(path)/\(name)")
    }
  }
}
