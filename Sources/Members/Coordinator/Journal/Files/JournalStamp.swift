import Glibc
import Loop

/// The files by which a journal directory recognizes that it is a copy, and so may lack what its original has done
/// since. Every call blocks.
///
/// `stamp` contains its own birth time. Copying creates a file with another birth time, whereas mounting, `chown` and
/// `mv` keep it. Inode numbers, device numbers and change times cannot distinguish those.
///
/// `live/stamp` is a second such file, for replacement while a copy is being made. It has a directory to itself,
/// because `tar` fails if a directory changes while it is archived.
struct JournalStamp: Sendable {
  static let name = "stamp"

  private let main: StampFile
  private let live: StampFile

  init(directory: String) {
    main = StampFile(directory: directory)
    live = StampFile(directory: "\(directory)/live")
  }

  var liveDirectory: String { live.directory }

  /// Whether either file was written for another one. Without a `stamp` there is no evidence, so that is the only file
  /// to delete before a move.
  var isCopy: Bool {
    get throws(FileError) {
      guard let isCopy = try main.isCopy else { return false }
      return isCopy ? true : try live.isCopy == true
    }
  }

  /// Replaces both files, because a copy that is written over an existing file keeps that file's birth time. The
  /// evidence of a copy stays until `reset`. So do the old files if the disk is full, which only makes them older.
  func renew() {
    // In this order, because a new `stamp` would turn the `live/stamp` of moved data into evidence.
    if renewLive() { try? main.replace() }
  }

  /// Like `renew`, but for `live/stamp` only.
  ///
  /// - Returns: whether the file was replaced.
  func renewLive() -> Bool { (try? isCopy) == false && (try? live.replace()) != nil }

  /// Makes the directory an original again. Call this once the doubt is durable elsewhere.
  func reset() {
    main.discardEvidence()
    live.discardEvidence()
    renew()
  }
}

/// A file that contains its own birth time.
private struct StampFile {
  private static let maxBytes = 64
  /// The longest tick of the kernel's clock. Files that are created within one tick share their birth time.
  private static let clockTickMicroseconds: UInt32 = 10_000

  let directory: String

  private var path: String { "\(directory)/\(JournalStamp.name)" }

  /// Whether the content was written for another file. Nil if the file is missing or empty, or if the file system has
  /// no birth times.
  var isCopy: Bool? {
    get throws(FileError) {
      // Not read-only, which `ReadWatch` would report.
      guard let file = try File.openIfExists(path, .readWrite) else { return nil }
      let stored = try file.read(Self.maxBytes, at: 0)
      let expected = Self.content(for: file)
      return stored.isEmpty || expected.isEmpty ? nil : stored != expected
    }
  }

  func discardEvidence() { if (try? isCopy) == true { try? Directory.removeFile(path) } }

  func replace() throws(FileError) {
    try Directory.create(directory)
    let old = try File.openIfExists(path, .readWrite)
    var replacement = try AtomicFile(replacing: path)
    if let born = old?.birthTime, replacement.file.birthTime.map({ $0 == born }) == true {
      usleep(Self.clockTickMicroseconds)
      replacement = try AtomicFile(replacing: path)
    }
    try replacement.file.write(Self.content(for: replacement.file)[...])
    // `rsync` skips a file with the same size and the same second of modification, so it would not put a stamp back.
    if let old { replacement.file.postdate(to: try old.status().modified + .seconds(1)) }
    try replacement.file.sync(.all)
    _ = try replacement.publish()
    // Some network and FUSE file systems change the birth time in a rename. Each start would then be in doubt.
    discardEvidence()
  }

  private static func content(for file: File) -> [UInt8] {
    file.birthTime.map { Array("\($0.seconds) \($0.nanoseconds)\n".utf8) } ?? []
  }
}
