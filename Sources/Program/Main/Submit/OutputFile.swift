import Flags
import Glibc

/// Where `--output` puts the results, a line each. A file that is there keeps what it holds until there is something to
/// take its place: a command that fails before has changed nothing.
///
/// Guarded by: the loop's thread, on which the command runs.
final class OutputFile: @unchecked Sendable {
  /// Linux's `F_OFD_SETLK`, which the C library shows to GNU's own programs alone.
  private static let lockOpenFile: Int32 = 37

  let isStandardOutput: Bool
  /// Results that were left out of it, and so count for nothing: see `CrawlSetup`.
  var omittedResults = 0
  private let path: String
  private let descriptor: Int32
  /// Whether the file was made for what has not begun.
  private var isUnused = false
  @exclusivity(unchecked) private var pending: [UInt8] = []
  /// Why the file took no more; the batch goes on all the same.
  private(set) var failure: Failure?

  /// - Parameters:
  ///   - path: `-` is standard output.
  ///   - flag: what named it, for the message of an error.
  ///   - input: what is read meanwhile, and may not be written over.
  init(_ path: String, flag: String = "output", besides input: InputFile? = nil) throws(UsageError) {
    self.path = path
    isStandardOutput = path == "-"
    if isStandardOutput {
      descriptor = STDOUT_FILENO
    } else {
      let new = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o644)
      isUnused = new >= 0
      descriptor = isUnused ? new : open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
    }
    guard descriptor >= 0 else {
      let reason = String(cString: strerror(errno))
      throw UsageError(origin: "flag --\(flag)", why: "'\(Table.printable(path))' cannot be written: \(reason)")
    }
    if let input, input.isFile(descriptor) {
      throw UsageError(
        origin: "flag --\(flag)",
        why: "'\(Table.printable(path))' is the input file and would be overwritten: choose another file")
    }
    guard !Self.isInUse(descriptor) else {
      throw UsageError(
        origin: "flag --\(flag)",
        why: "another command is writing to '\(Table.printable(path))': wait for it to finish")
    }
  }

  /// Two that write to one file would tear each other's lines. Where nothing can be locked, nothing is known. Not by
  /// flock(2): `flock links.csv ignareo submit …` holds that lock for this very command.
  private static func isInUse(_ descriptor: Int32) -> Bool {
    var facts = stat()
    guard fstat(descriptor, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG else { return false }
    var lock = Glibc.flock()
    (lock.l_type, lock.l_whence) = (Int16(F_WRLCK), Int16(SEEK_SET))
    return fcntl(descriptor, Self.lockOpenFile, &lock) != 0 && (errno == EAGAIN || errno == EACCES)
  }

  deinit {
    if !isStandardOutput { close(descriptor) }
    // Another command may have filled it meanwhile.
    var facts = stat()
    if isUnused, stat(path, &facts) == 0, facts.st_size == 0 { unlink(path) }
  }

  /// The file is written anew from here on; pipes and devices take no notice.
  func begin() {
    isUnused = false
    if !isStandardOutput { _ = (ftruncate(descriptor, 0), lseek(descriptor, 0, SEEK_SET)) }
  }

  /// Whether it is a file on a disk, which can be written again.
  var isRegular: Bool { !isStandardOutput && facts.st_mode & S_IFMT == S_IFREG }
  var byteCount: Int { facts.st_size }
  var isEmpty: Bool { byteCount == 0 }

  private var facts: stat {
    var facts = stat()
    fstat(descriptor, &facts)
    return facts
  }

  /// Gives this file the permissions of another.
  func copyAccess(of other: OutputFile) {
    let facts = other.facts
    _ = (fchown(descriptor, facts.st_uid, facts.st_gid), fchmod(descriptor, facts.st_mode & 0o777))
  }

  /// An empty result is a result too, and stays when the command ends.
  func keep() { isUnused = false }

  /// Makes what was written durable.
  func sync() throws(Failure) {
    flush()
    if let failure { throw failure }
    guard fdatasync(descriptor) != 0, errno != EINVAL else { return }
    throw Failure("cannot write \(path): \(String(cString: strerror(errno)))")
  }

  /// Records that what was to be written is lost.
  func fail(_ cause: Failure) { failure = failure ?? cause }

  func add(_ line: ArraySlice<UInt8>) {
    pending += line
    write([UInt8(ascii: "\n")])
  }

  func write(_ bytes: [UInt8]) {
    pending += bytes
    if pending.count >= 64 << 10 { flush() }
  }

  func flush() {
    if failure == nil, !pending.isEmpty, let error = Terminal.write(pending[...], to: descriptor) {
      let name = isStandardOutput ? "to standard output" : path
      failure = Failure("cannot write \(name): \(String(cString: strerror(error)))")
    }
    pending.removeAll(keepingCapacity: true)
  }
}
