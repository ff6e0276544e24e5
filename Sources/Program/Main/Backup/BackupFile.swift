import Glibc
import Loop

/// Where a backup is written: a private temporary file that gets its name once it is complete, or standard output.
final class BackupFile {
  private let path: String
  /// Nil for standard output.
  private var replacement: AtomicFile?

  var isStandardOutput: Bool { path == "-" }

  init(_ path: String) throws(Failure) {
    self.path = path
    guard path != "-" else {
      guard !Terminal.outputIsTerminal else {
        throw Failure("a backup is binary: name a file, or redirect standard output", status: .usage)
      }
      return
    }
    // The rename would replace a device, a pipe or a link.
    guard (try? FileStatus(at: path, followsLink: false).isRegular) != false else {
      throw Failure("\(path) is not a regular file: name a file, or - for standard output", status: .usage)
    }
    do { replacement = try AtomicFile(replacing: path, infix: ".partial-") } catch {
      throw Failure(error, "cannot create a temporary file for \(path)")
    }
  }

  func write(_ bytes: [UInt8]) throws(Failure) {
    let file = replacement?.file ?? .standardOutput
    do { try file.write(bytes[...]) } catch { throw Failure(error, "cannot write \(path)") }
  }

  func commit() throws(Failure) {
    guard let replacement else { return }
    let outcome: AtomicFile.Outcome
    do throws(FileError) {
      try replacement.file.sync(.all)
      outcome = try replacement.publish()
    } catch { throw Failure(error, "cannot write \(path)") }
    // A directory that is writable and not readable cannot be synced.
    guard case .unsynced(let error) = outcome, error.code != EACCES else { return }
    throw Failure(error, "cannot sync the directory of \(path)")
  }
}
