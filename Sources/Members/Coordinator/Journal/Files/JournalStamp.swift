import Loop

/// The file `stamp`, by which a journal directory recognizes that it is a copy, and so may lack what its original has
/// done since. Every call blocks.
///
/// The file contains its own birth time. Copying creates a file with another birth time, whereas mounting, `chown` and
/// `mv` keep it. Inode numbers, device numbers and change times cannot distinguish those.
struct JournalStamp: Sendable {
  static let name = "stamp"
  private static let maxBytes = 64

  let directory: String

  private var path: String { "\(directory)/\(Self.name)" }

  /// Whether the content was written for another file. A missing or empty stamp is no evidence, and neither is a file
  /// system without birth times.
  var isCopy: Bool {
    get throws(FileError) {
      // Not read-only, which `ReadWatch` would report.
      guard let file = try File.openIfExists(path, .readWrite) else { return false }
      let stored = try file.read(Self.maxBytes, at: 0)
      let expected = Self.content(for: file)
      return !stored.isEmpty && !expected.isEmpty && stored != expected
    }
  }

  /// Replaces the file, because a copy that is written over an existing file keeps that file's birth time. The evidence
  /// of a copy stays until `reset`. So does the old file if the disk is full, which only makes it older.
  ///
  /// - Returns: whether the file was replaced.
  @discardableResult func renew() -> Bool {
    guard (try? isCopy) == false, (try? replace()) != nil else { return false }
    // Some network and FUSE file systems change the birth time in a rename. Each start would then be in doubt.
    discardEvidence()
    return true
  }

  /// Makes the directory an original again. Call this once the doubt is durable elsewhere.
  func reset() {
    discardEvidence()
    renew()
  }

  private func discardEvidence() { if (try? isCopy) == true { try? Directory.removeFile(path) } }

  private func replace() throws(FileError) {
    let replacement = try AtomicFile(replacing: path)
    try replacement.file.write(Self.content(for: replacement.file)[...])
    // `rsync` skips a file with the same size and the same second of modification, so it would not put a stamp back.
    if let old = try? FileStatus(at: path) { replacement.file.postdate(to: old.modified + .seconds(1)) }
    try replacement.file.sync(.all)
    _ = try replacement.publish()
  }

  private static func content(for file: File) -> [UInt8] {
    file.birthTime.map { Array("\($0.seconds) \($0.nanoseconds)\n".utf8) } ?? []
  }
}
