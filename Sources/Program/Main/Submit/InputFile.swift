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
  private let file: File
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
    let status: FileStatus
    do throws(FileError) {
      file = path == "-" ? .standardInput : try File(path)
      status = try file.status()
    } catch { throw Self.cannotRead(path, error.code) }
    if status.isDirectory { throw Self.cannotRead(path, EISDIR) }
    keepsWaiting = !status.isRegular
  }

  /// What is known already, as if a file held it.
  init(holding text: some Collection<UInt8>, name: String) {
    (self.name, held, keepsWaiting, file) = (name, Array(text), false, .standardInput)
  }

  /// Whether both are one regular file, under whichever names.
  func isSameFile(as other: File) -> Bool {
    held == nil && !keepsWaiting && (try? file.status().isSameFile(as: other.status())) == true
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
      do { return try file.read(upTo: Self.pieceBytes) } catch {
        guard error.code == EAGAIN else { throw Failure(error, "cannot read \(name)") }
      }
    }
  }

  /// Without a watch (a descriptor that epoll refuses, such as /dev/null) reading does not block.
  private func readable(_ loop: EventLoop) async throws(Failure) {
    try await Wait.until(on: loop) { end in
      let watch = try? loop.watch(file.descriptor, .read) { _ in end() }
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
