package import Charsets
import Glibc
package import Loop
import Tables

/// The bytes of a command's input file or of standard input, converted to UTF-8 if the user has named an encoding.
///
/// Guarded by: the loop's thread, on which the command runs.
package final class InputFile: InputStage, @unchecked Sendable {
  private static let pieceBytes = 256 << 10

  /// The name in messages.
  package let name: String
  /// Whether the input is a pipe or a terminal, which may block indefinitely. A regular file does not, and epoll would
  /// reject it.
  package let isStream: Bool
  let origin = TextOrigin.file
  let note: String? = nil
  /// Nil if the input is `heldBytes`.
  private let file: File?
  private var heldBytes: [UInt8] = []
  private var decoder: CharsetStream?
  private var hasEnded = false
  /// Nil until the first bytes are read. The encoding applies to the file in an archive, not to the archive.
  private var isArchive: Bool?

  /// - Parameter path: `-` is standard input.
  package init(path: String, decoder: CharsetStream? = nil) throws(FileError) {
    let file = path == "-" ? .standardInput : try File(path)
    let status = try file.status()
    guard !status.isDirectory else { throw FileError("read \(path)", code: EISDIR) }
    self.file = file
    self.decoder = decoder
    name = file.name
    isStream = !status.isRegular
  }

  /// For input that is in memory, such as URLs from the command line.
  package init(holding bytes: some Collection<UInt8>, name: String) {
    self.name = name
    heldBytes = Array(bytes)
    isStream = false
    file = nil
  }

  /// Whether both are one regular file, under whichever names.
  func isSameFile(as other: File) -> Bool { !isStream && (try? file?.status().isSameFile(as: other.status())) == true }

  package func next(on loop: EventLoop) async throws(JobError) -> [UInt8] {
    guard decoder != nil else { return try await read(on: loop) }
    while !hasEnded {
      let bytes = try await read(on: loop)
      if isArchive == nil {
        guard !bytes.starts(with: InputBuffer.gzipMagic) else {
          throw JobError("\(name) is compressed, and --encoding is for text: decompress it first (gunzip)")
        }
        isArchive = ZipArchive.hasSignature(bytes)
      }
      if isArchive == true { return bytes }
      hasEnded = bytes.isEmpty
      if case let text = try decode(bytes), !text.isEmpty { return text }
    }
    return []
  }

  /// - Parameter bytes: empty at the end of the text.
  func decode(_ bytes: [UInt8]) throws(JobError) -> [UInt8] {
    guard let text = decoder?.read(bytes) else { return bytes }
    guard decoder?.replacementCount == 0 else {
      throw JobError("\(name) has bytes that are invalid in this --encoding: specify another one")
    }
    return text
  }

  private func read(on loop: EventLoop) async throws(JobError) -> [UInt8] {
    guard let file else { return exchange(&heldBytes, with: []) }
    while true {
      if isStream { try await waitUntilReadable(file, on: loop) }
      do { return try file.read(upTo: Self.pieceBytes) } catch {
        guard error.code == EAGAIN else { throw JobError("cannot read \(name): \(error.systemMessage)") }
      }
    }
  }

  private func waitUntilReadable(_ file: File, on loop: EventLoop) async throws(JobError) {
    let isReadable = await CallbackWait.until(on: loop) { end in
      let watch = try? loop.watch(file.descriptor, .read) { _ in end() }
      // A descriptor that epoll refuses, such as /dev/null, never blocks.
      if watch == nil { end() }
      return { watch?.cancel() }
    }
    guard isReadable else { throw .interrupted }
  }
}
