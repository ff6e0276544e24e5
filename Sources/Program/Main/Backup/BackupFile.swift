import Glibc
import Loop

/// The destination of a backup: either standard output, or a temporary file that only its owner can read and that
/// `commit()` renames to the final path.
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
    // The final rename would replace a device, a pipe or a symbolic link instead of writing to it.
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
    // Ignore `EACCES`, because a directory that is writable but not readable cannot be synced.
    guard case .unsynced(let error) = outcome, error.code != EACCES else { return }
    throw Failure(error, "cannot sync the directory of \(path)")
  }
}
