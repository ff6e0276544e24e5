internal import Digests
internal import JSON
internal import Loop
internal import Net

/// The unfinished file of one download, in the store's hidden staging directory. The first write creates the file. All
/// methods except `begin` block.
///
/// A download that can be resumed uses a partial file with a predictable name, plus a resume record: a small JSON file
/// with the remote file's validator (ETag or date) and length. Any other download uses a temporary file.
///
/// Guarded by: its download, which passes this object to one thread at a time and waits for that thread.
final class StagedFile: @unchecked Sendable {
  /// Identifies the current boot. A partial file is not synced, so after a reboot its length does not prove that its
  /// content is intact.
  private static let bootID = File.text(at: "/proc/sys/kernel/random/boot_id")

  let target: SaveTarget
  private let area: StagingArea
  /// The open file. Its `name` is its path in the staging directory.
  private var openFile: File?
  private var digest = Digest()
  /// The version of the remote file that the next write starts. Non-nil from `begin` until the first write.
  private var newVersion: RemoteVersion?
  /// Whether a resume record may exist for the open file.
  private var hasResumeRecord = false
  /// The offset up to which writeback to disk has been started.
  private var writebackOffset = 0
  private(set) var size = 0

  init(_ target: SaveTarget, in area: StagingArea) {
    self.target = target
    self.area = area
  }

  /// The base name of the partial file. It depends only on the request, so every later attempt finds the file.
  private var key: String { target.owner.stableHash }
  var isOpen: Bool { openFile != nil }
  var mayHavePartial: Bool { area.mayHavePartial(key) }

  // MARK: Resuming

  /// Locks the partial file of an earlier attempt, and returns nil if the download cannot be resumed. Otherwise, call
  /// `rehash` until `size` reaches the returned offset.
  func recover() throws(FileError) -> (version: RemoteVersion, offset: Int)? {
    guard let text = try? File.contents(at: area.recordPath(key)), let file = try area.lockPartial(key) else {
      return nil
    }
    openFile = file
    hasResumeRecord = true
    // Read the record again, because the first read happened before the lock was taken.
    guard text == (try? File.contents(at: area.recordPath(key))), let record = try? JSONValue.parse(text),
      record["boot"]?.string == Self.bootID, let validator = record["validator"]?.string
    else { return nil }
    let version = RemoteVersion(validator: validator, length: record["length"]?.int)
    // Resume at the end of the partial file. If that file is already complete, drop its last byte, because a range
    // request must ask for at least one byte.
    let offset = min(try file.status().size, max(1, version.length ?? .max) - 1)
    try file.truncate(to: offset)
    return (version, offset)
  }

  /// Hashes the next piece of a recovered file.
  func rehash(upTo offset: Int) throws(FileError) {
    let end = min(offset, size + StoreLimits.rehashStepBytes)
    if let openFile { try digest.update(size..<end, of: openFile) }
    size = end
  }

  // MARK: Writing

  /// Makes the next write start the file from the beginning, as the given version of the remote file.
  func begin(_ version: RemoteVersion) { newVersion = version }

  func append(_ block: [UInt8]) throws(FileError) {
    let file = try write(block, isLast: false)
    guard size - writebackOffset >= StoreLimits.writebackBytes else { return }
    file.startWriteback(of: writebackOffset..<size)
    writebackOffset = size
  }

  /// A complete file that has yet to be synced and named.
  struct Complete {
    /// The open file. Its `name` is its path in the staging directory.
    let file: File
    let target: SaveTarget
    let size: Int
    let sha256: String
  }

  /// Writes the last bytes, and verifies the expected checksum if there is one.
  func finish(_ tail: [UInt8]) throws -> Complete {
    let file = try write(tail, isLast: true)
    let sha256 = digest.finish()
    // Remove the record here, because the lock stops protecting it once the file has been renamed.
    removeResumeRecord()
    try target.verify(sha256: sha256)
    return Complete(file: file, target: target, size: size, sha256: sha256)
  }

  /// Call this after the file has been moved out of the staging directory.
  func didPublish() { openFile = nil }

  /// Closes and deletes the file. With `keepingPartial`, a file that can be resumed is not deleted.
  func close(keepingPartial: Bool) {
    guard let file = openFile.take(), !(keepingPartial && hasResumeRecord) else { return }
    // Keep the file open, and therefore locked, until it has been deleted.
    withExtendedLifetime(file) {
      removeResumeRecord()
      try? Directory.removeFile(file.name)
    }
  }

  /// Appends to the file, after creating or emptying it if `begin` was called. A download that arrives in a single
  /// write (`isLast`) needs no resume record.
  private func write(_ bytes: [UInt8], isLast: Bool) throws(FileError) -> File {
    if let version = newVersion.take() { try restart(version, isResumable: !isLast) }
    guard let openFile else { preconditionFailure("a download wrote before it began") }
    try openFile.write(bytes[...], at: size)
    digest.update(bytes[...])
    size += bytes.count
    return openFile
  }

  /// Creates or empties the file, and writes a resume record if the download is worth resuming.
  private func restart(_ version: RemoteVersion, isResumable: Bool) throws(FileError) {
    // Resuming needs a validator, and pays off only for a large file. A file of unknown length counts as large.
    let isResumable = isResumable && version.validator != nil && version.length ?? .max >= StoreLimits.minResumableBytes
    if openFile == nil, isResumable, let file = try area.lockPartial(key) {
      openFile = file
      hasResumeRecord = true
    }
    // Use a temporary file if the download is not resumable, or if the partial file could not be locked.
    guard let file = openFile else { return openFile = try area.createTemporary() }
    // Remove the record before truncating, so that a crash never leaves a record that describes different bytes.
    removeResumeRecord()
    try file.truncate(to: 0)
    digest = Digest()
    size = 0
    writebackOffset = 0
    guard isResumable, file.name == area.partialPath(key) else { return }
    let record = JSONValue.object {
      $0.member("boot", Self.bootID)
      $0.member("validator", ifPresent: version.validator)
      $0.member("length", ifPresent: version.length)
    }
    hasResumeRecord = true
    area.setHasPartial(key, true)
    let options: File.Options = [.writeOnly, .create, .truncate, .noFollow]
    try File(area.recordPath(key), options, permissions: StoreLimits.filePermissions).write(record.bytes)
  }

  private func removeResumeRecord() {
    guard exchange(&hasResumeRecord, with: false) else { return }
    try? Directory.removeFile(area.recordPath(key))
    area.setHasPartial(key, false)
  }
}
