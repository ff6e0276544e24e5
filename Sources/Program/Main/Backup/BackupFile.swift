import Glibc

/// Where a backup is written: a private temporary file that gets its name once it is complete, or standard output.
final class BackupFile {
  private let path: String
  private let descriptor: Int32
  /// Nil for standard output, and once it has its name.
  private var temporary: String?

  var isStandardOutput: Bool { path == "-" }

  init(_ path: String) throws(Failure) {
    self.path = path
    guard path != "-" else {
      guard !Terminal.outputIsTerminal else {
        throw Failure("a backup is binary: name a file, or redirect standard output", status: .usage)
      }
      descriptor = STDOUT_FILENO
      return
    }
    var facts = stat()
    // The rename would replace a device, a pipe or a link.
    guard lstat(path, &facts) != 0 || facts.st_mode & S_IFMT == S_IFREG else {
      throw Failure("\(path) is not a regular file: name a file, or - for standard output", status: .usage)
    }
    var template = Array("\(path).partial-XXXXXX".utf8CString)
    descriptor = mkstemp(&template)
    guard descriptor >= 0 else { throw Failure(errno, "cannot create a temporary file for \(path)") }
    temporary = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  deinit {
    if let temporary { unlink(temporary) }
    if !isStandardOutput { close(descriptor) }
  }

  func write(_ bytes: [UInt8]) throws(Failure) {
    if let error = Terminal.write(bytes[...], to: descriptor) { throw Failure(error, "cannot write \(path)") }
  }

  func commit() throws(Failure) {
    guard let temporary else { return }
    guard fsync(descriptor) == 0, rename(temporary, path) == 0 else { throw Failure(errno, "cannot write \(path)") }
    self.temporary = nil
    let directory = open(String(path.lastIndex(of: "/").map { path[...$0] } ?? "."), O_RDONLY | O_CLOEXEC)
    // One that may be written and not read cannot be synced.
    guard directory >= 0 else { return }
    defer { close(directory) }
    guard fsync(directory) == 0 || errno == EINVAL else { throw Failure(errno, "cannot sync the directory of \(path)") }
  }
}
