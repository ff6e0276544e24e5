import Glibc
import Loop

/// A file whose first line is its own birth time. Every call blocks.
///
/// Copying creates a file with another birth time, whereas mounting, `chown` and `mv` keep it. Inode numbers, device
/// numbers and change times cannot distinguish those.
struct StampFile: Sendable {
  static let name = "stamp"
  /// The longest tick of the kernel's clock. Files that are created within one tick share their birth time.
  private static let clockTickMicroseconds: UInt32 = 10_000

  /// An open stamp, and the text after its first line.
  struct Body {
    private static let maxBytes = 256 << 20

    private let file: File
    private let start: Int
    private var byteCount: Int

    fileprivate init(_ file: File) throws(FileError) {
      self.file = file
      start = StampFile.header(of: file).count
      byteCount = max(0, try file.status().size - start)
    }

    func read() throws(FileError) -> [UInt8] { try file.read(min(byteCount, Self.maxBytes), at: start) }

    mutating func append(_ bytes: [UInt8], isDurable: Bool) throws(FileError) {
      try file.write(bytes[...], at: start + byteCount)
      byteCount += bytes.count
      if isDurable { try file.sync(.data) }
    }

    /// Works on a full disk too.
    mutating func erase() throws(FileError) {
      try file.truncate(to: start)
      byteCount = 0
      try file.sync(.data)
    }

    /// Makes the file count as a copy, since no birth time begins with a zero. Works on a full disk too.
    func invalidate() throws(FileError) {
      try file.write([UInt8(ascii: "0")], at: 0)
      try file.sync(.data)
    }
  }

  let directory: String

  var path: String { "\(directory)/\(Self.name)" }

  /// Whether the content was written for another file. Nil if the file is missing or empty, or if the file system has
  /// no birth times.
  var isCopy: Bool? {
    get throws(FileError) {
      guard let file = try open() else { return nil }
      let expected = Self.header(of: file)
      let stored = try file.read(expected.count, at: 0)
      return stored.isEmpty ? nil : stored != expected
    }
  }

  func openBody() throws(FileError) -> Body? { try open().map(Body.init) }

  func discardEvidence() { if (try? isCopy) == true { try? Directory.removeFile(path) } }

  /// Gives the stamp a new birth time, because a copy that is written over an existing file keeps that file's.
  @discardableResult
  func replace(body: [UInt8] = []) throws(FileError) -> Body {
    try Directory.create(directory)
    let old = try open()
    var replacement = try AtomicFile(replacing: path)
    if let born = old?.birthTime, replacement.file.birthTime.map({ $0 == born }) == true {
      usleep(Self.clockTickMicroseconds)
      replacement = try AtomicFile(replacing: path)
    }
    let header = Self.header(of: replacement.file)
    try replacement.file.write((header + body)[...])
    // `rsync` skips a file with the same size and the same second of modification, so it would not put a stamp back.
    if let old { replacement.file.postdate(to: try old.status().modified + .seconds(1)) }
    try replacement.file.sync(.all)
    _ = try replacement.publish()
    // Some network and FUSE file systems change the birth time in a rename. Each start would then be in doubt.
    if Self.header(of: replacement.file) != header { try Directory.removeFile(path) }
    return try Body(replacement.file)
  }

  /// Never read-only, which `ReadWatch` would report even if nothing is read.
  private func open() throws(FileError) -> File? { try File.openIfExists(path, .readWrite) }

  private static func header(of file: File) -> [UInt8] {
    file.birthTime.map { Array("\($0.seconds) \($0.nanoseconds)\n".utf8) } ?? []
  }
}
