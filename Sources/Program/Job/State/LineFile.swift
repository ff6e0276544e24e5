import Glibc
import Loop
import Net

/// An append-only file of lines that can be read any number of times. Only a bounded amount stays in memory.
///
/// Guarded by: the loop's thread, on which the command runs.
package final class LineFile: @unchecked Sendable {
  /// The size of one read, and of the write buffer once the file is on disk. "Piece" and "chunk" mean the same here.
  private static let pieceBytes = 256 << 10
  /// A temporary `LineFile` stays in memory until it exceeds this size.
  private static let memoryBytes = 8 << 20

  /// The path or a description of the file, for error messages.
  private let name: String
  /// Nil while a temporary `LineFile` is entirely in memory.
  private var file: File?
  private var fileBytes = 0
  /// Appended bytes that are not written to the file yet.
  @exclusivity(unchecked) private var tail: [UInt8] = []

  /// Creates a temporary file that has no path and disappears with the process.
  package init() { name = "a temporary file in \(ScratchDirectory.parent) (set TMPDIR to use another directory)" }

  /// - Parameter length: the number of valid bytes. Appending overwrites any bytes after them. Nil means the whole
  ///   file, and 0 creates the file if it is missing.
  package init(path: String, length: Int? = nil) throws(JobError) {
    name = path
    let size: Int
    do throws(FileError) {
      let file = try File(path, length == 0 ? [.readWrite, .create] : .readWrite)
      size = try file.status().size
      self.file = file
    } catch { throw JobError(error) }
    fileBytes = length ?? size
    guard (0...size).contains(fileBytes) else { throw JobError("\(path) is truncated; \(JobError.freshAdvice)") }
  }

  package var byteCount: Int { fileBytes + tail.count }

  /// - Parameter line: without its line break.
  package func append(_ line: ArraySlice<UInt8>) throws(JobError) {
    tail += line
    tail.append(0x0a)
    try flushIfFull()
  }

  /// Appends raw bytes, without a line break.
  package func append(piece: [UInt8]) throws(JobError) {
    tail += piece
    try flushIfFull()
  }

  private func flushIfFull() throws(JobError) {
    // Reserve the capacity once. Untouched memory pages cost nothing, whereas each doubling would copy the whole
    // buffer.
    if file == nil, tail.count >= Self.pieceBytes { tail.reserveCapacity(Self.memoryBytes + Self.pieceBytes) }
    if tail.count >= (file == nil ? Self.memoryBytes : Self.pieceBytes) { try flush() }
  }

  func sync() throws(JobError) {
    try flush()
    do { try file?.sync(.data) } catch { throw JobError(FileError("write \(name)", code: error.code)) }
  }

  /// Discards the bytes beyond `length`.
  func truncate(to length: Int) {
    tail = Array(tail.prefix(max(0, length - fileBytes)))
    fileBytes = min(fileBytes, length)
    try? file?.truncate(to: fileBytes)
  }

  func flush() throws(JobError) {
    if file == nil { file = try createTemporary() }
    do { try file?.write(tail[...], at: fileBytes) } catch { throw JobError(error) }
    fileBytes += tail.count
    tail.removeAll(keepingCapacity: true)
  }

  private func createTemporary() throws(JobError) -> File {
    do {
      let (file, path) = try File.createTemporary(prefix: "\(ScratchDirectory.parent)/ignareo-", name: name)
      try? Directory.removeFile(path)
      return file
    } catch { throw JobError(FileError("create \(name)", code: error.code)) }
  }

  /// Reads one chunk, from the file or from the unwritten bytes after it. Returns an empty slice at the end.
  private func piece(at offset: Int, before end: Int) throws(JobError) -> ArraySlice<UInt8> {
    let limit = min(Self.pieceBytes, end - offset)
    guard limit > 0 else { return [] }
    guard offset < fileBytes, let file else { return tail.dropFirst(offset - fileBytes).prefix(limit) }
    do throws(FileError) {
      let piece = try file.read(min(limit, fileBytes - offset), at: offset)
      guard !piece.isEmpty else { throw FileError("read \(name)", code: EIO) }
      return piece[...]
    } catch { throw JobError(error) }
  }

  /// One pass over a file.
  ///
  /// Guarded by: the loop's thread, on which the command runs.
  package final class Reader: @unchecked Sendable {
    private let file: LineFile
    private var offset: Int
    private let end: Int
    @exclusivity(unchecked) private var unread: ArraySlice<UInt8> = []
    /// How many bytes the next read fetches. It is small after a seek, so that reading in random order stays cheap, and
    /// doubles with each read.
    private var readAhead = LineFile.pieceBytes

    package init(_ file: LineFile, bytes: Range<Int> = 0..<Int.max) {
      self.file = file
      offset = bytes.lowerBound
      end = bytes.upperBound
    }

    /// The next chunk, which need not end at a line break; nil at the end. Do not mix it with `nextLine`.
    package func nextPiece() throws(JobError) -> [UInt8]? {
      let piece = try nextSlice()
      return piece.isEmpty ? nil : Array(piece)
    }

    private func nextSlice() throws(JobError) -> ArraySlice<UInt8> {
      let piece = try file.piece(at: offset, before: min(end, offset + readAhead))
      offset = offset + piece.count
      readAhead = min(2 * readAhead, LineFile.pieceBytes)
      return piece
    }

    /// Returns the line that begins at this offset. The buffer is reused if it contains the offset.
    func line(at start: Int) throws(JobError) -> ArraySlice<UInt8> {
      if (offset - unread.count...offset).contains(start) {
        unread = unread.suffix(offset - start)
      } else {
        offset = start
        unread = []
        readAhead = 512
      }
      guard let line = try nextLine() else { throw JobError("\(file.name) is truncated; \(JobError.freshAdvice)") }
      return line
    }

    /// The next line without its line break; nil at the end.
    package func nextLine() throws(JobError) -> ArraySlice<UInt8>? {
      var searched = 0
      while true {
        if let end = LineSplitter.lineBreak(in: unread, from: unread.startIndex + searched) {
          defer { unread = unread[(end + 1)...] }
          return unread[..<end]
        }
        guard case let piece = try nextSlice(), !piece.isEmpty else { return nil }
        searched = unread.count
        if unread.startIndex > 0 { unread = Array(unread)[...] }
        unread += piece
      }
    }
  }
}
