import Glibc

/// An append-only file that can be read any number of times. Only a bounded amount stays in memory.
///
/// Guarded by: the thread of the one loop that uses it.
package final class SpoolFile: @unchecked Sendable {
  /// The size of one read, and of the write buffer once the file is on disk.
  package static let chunkBytes = 256 << 10
  /// A temporary `SpoolFile` stays in memory until it exceeds this size.
  private static let memoryBytes = 8 << 20

  /// The path or a description of the file, for error messages.
  package let name: String
  /// Nil while a temporary `SpoolFile` is entirely in memory.
  private var file: File?
  private var fileBytes = 0
  /// Appended bytes that are not written to the file yet.
  @exclusivity(unchecked) private var tail: [UInt8] = []

  /// Creates a temporary file that has no path and disappears with the process.
  package init() { name = "a temporary file in \(ScratchDirectory.parent) (set TMPDIR to use another directory)" }

  /// - Parameter length: the number of valid bytes in `file`. Appending overwrites any bytes after them.
  package init(_ file: File, name: String, length: Int) {
    self.file = file
    self.name = name
    fileBytes = length
  }

  package var byteCount: Int { fileBytes + tail.count }

  /// - Parameter line: without its line break.
  package func append(line: ArraySlice<UInt8>) throws(FileError) {
    tail += line
    tail.append(0x0a)
    try flushIfFull()
  }

  package func append(_ bytes: [UInt8]) throws(FileError) {
    tail += bytes
    try flushIfFull()
  }

  private func flushIfFull() throws(FileError) {
    // Reserve the capacity once. Untouched memory pages cost nothing, whereas each doubling would copy the whole
    // buffer.
    if file == nil, tail.count >= Self.chunkBytes { tail.reserveCapacity(Self.memoryBytes + Self.chunkBytes) }
    if tail.count >= (file == nil ? Self.memoryBytes : Self.chunkBytes) { try flush() }
  }

  package func sync() throws(FileError) {
    try flush()
    do { try file?.sync(.data) } catch { throw FileError("write \(name)", code: error.code) }
  }

  /// Discards the bytes beyond `length`.
  package func truncate(to length: Int) {
    tail = Array(tail.prefix(max(0, length - fileBytes)))
    fileBytes = min(fileBytes, length)
    try? file?.truncate(to: fileBytes)
  }

  package func flush() throws(FileError) {
    if file == nil { file = try createTemporary() }
    try file?.write(tail[...], at: fileBytes)
    fileBytes += tail.count
    tail.removeAll(keepingCapacity: true)
  }

  private func createTemporary() throws(FileError) -> File {
    do {
      let (file, path) = try File.createTemporary(prefix: "\(ScratchDirectory.parent)/ignareo-", name: name)
      try? Directory.removeFile(path)
      return file
    } catch { throw FileError("create \(name)", code: error.code) }
  }

  /// Reads one chunk, from the file or from the unwritten bytes after it. Returns an empty slice at the end.
  package func chunk(at offset: Int, before end: Int = .max) throws(FileError) -> ArraySlice<UInt8> {
    let limit = min(Self.chunkBytes, end - offset)
    guard limit > 0 else { return [] }
    guard offset < fileBytes, let file else { return tail.dropFirst(offset - fileBytes).prefix(limit) }
    let chunk = try file.read(min(limit, fileBytes - offset), at: offset)
    guard !chunk.isEmpty else { throw FileError("read \(name)", code: EIO) }
    return chunk[...]
  }
}
