import Glibc
import Loop
import Net

/// Lines that are written once and then read, in any number of passes. Few of them stay in memory.
///
/// Guarded by: the loop's thread, on which the command runs.
final class LineFile: @unchecked Sendable {
  private static let pieceBytes = 256 << 10
  /// A temporary one gets a file only beyond this size.
  private static let memoryBytes = 8 << 20

  private let name: String
  private var descriptor: Int32?
  private var fileBytes = 0
  /// What follows the bytes in the file.
  private var tail: [UInt8] = []

  /// One without a name, which ends with the process.
  init() { name = "a temporary file in \(ScratchDirectory.parent) (set TMPDIR to use another directory)" }

  /// - Parameter isNew: creates or empties it; otherwise it must exist.
  init(path: String, isNew: Bool) throws(Failure) {
    name = path
    let descriptor = open(path, O_CLOEXEC | (isNew ? O_RDWR | O_CREAT | O_TRUNC : O_RDONLY), 0o600)
    guard descriptor >= 0 else { throw Failure(errno, "cannot open \(path)") }
    (self.descriptor, fileBytes) = (descriptor, lseek(descriptor, 0, SEEK_END))
  }

  deinit { if let descriptor { close(descriptor) } }

  var byteCount: Int { fileBytes + tail.count }

  /// - Parameter line: without its line break.
  func append(_ line: ArraySlice<UInt8>) throws(Failure) {
    tail += line
    tail.append(0x0a)
    try flushIfFull()
  }

  func append(piece: [UInt8]) throws(Failure) {
    tail += piece
    try flushIfFull()
  }

  private func flushIfFull() throws(Failure) {
    if tail.count >= (descriptor == nil ? Self.memoryBytes : Self.pieceBytes) { try flush() }
  }

  func sync() throws(Failure) {
    try flush()
    guard let descriptor, fdatasync(descriptor) != 0 else { return }
    throw Failure(errno, "cannot write \(name)")
  }

  private func flush() throws(Failure) {
    let descriptor = if let descriptor { descriptor } else { try createTemporary() }
    self.descriptor = descriptor
    if let error = Terminal.write(tail[...], to: descriptor) { throw Failure(error, "cannot write \(name)") }
    fileBytes += tail.count
    tail.removeAll(keepingCapacity: true)
  }

  private func createTemporary() throws(Failure) -> Int32 {
    var path = Array("\(ScratchDirectory.parent)/ignareo-XXXXXX".utf8CString)
    let descriptor = mkstemp(&path)
    guard descriptor >= 0 else { throw Failure(errno, "cannot create \(name)") }
    unlink(path)
    _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    return descriptor
  }

  /// Empty at the end.
  private func piece(at offset: Int, before end: Int) throws(Failure) -> ArraySlice<UInt8> {
    let limit = min(Self.pieceBytes, end - offset)
    guard limit > 0 else { return [] }
    guard offset < fileBytes, let descriptor else { return tail.dropFirst(offset - fileBytes).prefix(limit) }
    var piece = [UInt8](repeating: 0, count: min(limit, fileBytes - offset))
    let count = pread(descriptor, &piece, piece.count, offset)
    guard count > 0 else { throw Failure(count < 0 ? errno : EIO, "cannot read \(name)") }
    return piece[..<count]
  }

  /// One pass over a file.
  ///
  /// Guarded by: the loop's thread, on which the command runs.
  final class Reader: @unchecked Sendable {
    private let file: LineFile
    private var offset: Int
    private let end: Int
    private var unread: ArraySlice<UInt8> = []

    init(_ file: LineFile, bytes: Range<Int> = 0..<Int.max) {
      (self.file, offset, end) = (file, bytes.lowerBound, bytes.upperBound)
    }

    /// Any number of bytes; nil at the end. Do not mix it with `nextLine`.
    func nextPiece() throws(Failure) -> [UInt8]? {
      let piece = try file.piece(at: offset, before: end)
      offset += piece.count
      return piece.isEmpty ? nil : Array(piece)
    }

    /// Without its line break; nil at the end.
    func nextLine() throws(Failure) -> ArraySlice<UInt8>? {
      var searched = 0
      while true {
        if let end = LineSplitter.lineBreak(in: unread, from: unread.startIndex + searched) {
          defer { unread = unread[(end + 1)...] }
          return unread[..<end]
        }
        guard let piece = try nextPiece() else { return nil }
        searched = unread.count
        if unread.startIndex > 0 { unread = Array(unread)[...] }
        unread += piece
      }
    }
  }
}

extension Failure {
  init(_ error: Int32, _ action: String) { self.init("\(action): \(String(cString: strerror(error)))") }
}
