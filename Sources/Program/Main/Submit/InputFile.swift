import Charsets
import Flags
import Glibc
import Loop
import Tables

/// The file of a submission, or standard input, read piece by piece.
///
/// Guarded by: the loop's thread, on which the command runs.
final class InputFile: @unchecked Sendable {
  static let pieceBytes = 256 << 10

  /// As the person called it, for messages.
  let name: String
  private let descriptor: Int32
  /// Instead of a file's bytes; nil for a file.
  private var held: [UInt8]?
  /// What makes UTF-8 of its bytes; nil where they are taken as they are.
  private var recoding: CharsetStream?
  private var isEnded = false
  /// nil until the first bytes were read. `--encoding` applies to the file in an archive, not to the archive.
  private var isArchive: Bool?
  /// A pipe or a terminal keeps its reader waiting; a file on disk does not, and epoll would refuse it.
  let keepsWaiting: Bool

  /// - Parameter path: `-` is standard input.
  init(_ path: String, _ recoding: consuming CharsetStream? = nil) throws(UsageError) {
    self.recoding = recoding
    name = path == "-" ? "standard input" : path
    descriptor = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw Self.cannotRead(path, errno) }
    var facts = stat()
    guard fstat(descriptor, &facts) == 0 else { throw Self.cannotRead(path, errno) }
    let kind = facts.st_mode & S_IFMT
    if kind == S_IFDIR { throw Self.cannotRead(path, EISDIR) }
    keepsWaiting = kind != S_IFREG
  }

  /// What is known already, as if a file held it.
  init(holding text: some Collection<UInt8>, name: String) {
    (self.name, held, keepsWaiting, descriptor) = (name, Array(text), false, STDIN_FILENO)
  }

  deinit { if descriptor != STDIN_FILENO { close(descriptor) } }

  /// Whether another descriptor is of the same file on a disk, whatever name it was opened by.
  func isFile(_ other: Int32) -> Bool {
    var (own, its) = (stat(), stat())
    guard held == nil, fstat(descriptor, &own) == 0, fstat(other, &its) == 0 else { return false }
    return own.st_mode & S_IFMT == S_IFREG && own.st_dev == its.st_dev && own.st_ino == its.st_ino
  }

  /// The next bytes, empty at the end.
  func next(on loop: EventLoop) async throws(Failure) -> [UInt8] {
    guard recoding != nil else { return try await nextBytes(on: loop) }
    while !isEnded {
      let bytes = try await nextBytes(on: loop)
      if isArchive == nil {
        guard !bytes.starts(with: SubmissionFile.gzipMark) else {
          throw Failure("\(name) is compressed, and --encoding is for text: decompress it first (gunzip)")
        }
        isArchive = ZipArchive.begins(bytes)
      }
      if isArchive == true { return bytes }
      isEnded = bytes.isEmpty
      let text = try recoded(bytes)
      if !text.isEmpty { return text }
    }
    return []
  }

  /// Applies `--encoding`, if it was given.
  ///
  /// - Parameter bytes: empty at the end of the text.
  func recoded(_ bytes: [UInt8]) throws(Failure) -> [UInt8] {
    guard let text = recoding?.read(bytes) else { return bytes }
    guard recoding?.flaws == 0 else {
      throw Failure("\(name) has bytes that are invalid in this --encoding: specify another one")
    }
    return text
  }

  private func nextBytes(on loop: EventLoop) async throws(Failure) -> [UInt8] {
    if let bytes = held {
      held = []
      return bytes
    }
    while true {
      if keepsWaiting { try await readable(loop) }
      var failure: Int32 = 0
      let bytes = [UInt8](unsafeUninitializedCapacity: Self.pieceBytes) { buffer, count in
        let got = read(descriptor, buffer.baseAddress, buffer.count)
        (count, failure) = got < 0 ? (0, errno) : (got, 0)
      }
      if failure == 0 { return bytes }
      guard failure == EINTR || failure == EAGAIN else {
        throw Failure("cannot read \(name): \(String(cString: strerror(failure)))")
      }
    }
  }

  /// Without a watch (a descriptor that epoll refuses, such as /dev/null) reading does not block.
  private func readable(_ loop: EventLoop) async throws(Failure) {
    try await Wait.until(on: loop) { end in
      let watch = try? loop.watch(descriptor, .read) { _ in end() }
      if watch == nil { end() }
      return { watch?.cancel() }
    }
  }

  private static func cannotRead(_ path: String, _ error: Int32) -> UsageError {
    let hint = path.contains("://") ? ". For one URL: --task http --arg url=\(Table.printable(path))" : ""
    return UsageError(
      origin: "FILE", why: "'\(Table.printable(path))' cannot be read: \(String(cString: strerror(error)))\(hint)")
  }
}
