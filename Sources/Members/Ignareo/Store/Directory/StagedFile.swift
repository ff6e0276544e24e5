internal import CLinux
internal import Digests
internal import Glibc
internal import JSON
internal import Loop
internal import Net

/// The unfinished file of one download. It is created by the first write. All calls but `begin` block.
///
/// Guarded by: its download, which hands it to one thread at a time and waits.
final class StagedFile: @unchecked Sendable {
  /// A partial file is not synced, so its length proves its content only to the kernel that wrote it.
  private static let bootID = KernelFile.text(at: "/proc/sys/kernel/random/boot_id")

  let target: SaveTarget
  private let area: StagingArea
  private var opened: (file: OpenFile, path: String)?
  private var digest = Digest()
  /// Set from `begin` until the first write.
  private var newVersion: RemoteVersion?
  private var hasRecord = false
  private var writebackOffset = 0
  private(set) var size = 0

  init(_ target: SaveTarget, in area: StagingArea) { (self.target, self.area) = (target, area) }

  /// The name of the partial file depends on the request alone, so every later attempt finds it.
  private var key: String { target.owner.stableHash }
  var isOpen: Bool { opened != nil }
  var mayHavePartial: Bool { area.mayHavePartial(key) }

  // MARK: Resuming

  /// Locks the partial file of an earlier attempt. Call `rehash` next, until it has reached `offset`.
  func recover() throws(FileError) -> (version: RemoteVersion, offset: Int)? {
    guard let text = KernelFile.bytes(at: area.recordPath(key)), let file = try area.lockPartial(key) else {
      return nil
    }
    (opened, hasRecord) = ((file, area.partialPath(key)), true)
    // The first read was not under the lock.
    guard text == KernelFile.bytes(at: area.recordPath(key)), let record = try? JSONValue.parse(text),
      record["boot"]?.string == Self.bootID, let validator = record["validator"]?.string
    else { return nil }
    let version = RemoteVersion(validator: validator, length: record["length"]?.int)
    // A range must have at least one byte, even if the file was complete.
    let offset = min(try file.status().st_size, max(1, version.length ?? .max) - 1)
    try FileError.check(ftruncate(file.descriptor, offset))
    return (version, offset)
  }

  /// Hashes the next piece of a recovered file.
  func rehash(upTo offset: Int) throws(FileError) {
    let end = min(offset, size + StoreLimits.rehashedBytes)
    try opened?.file.hash(size..<end, into: digest)
    size = end
  }

  // MARK: Writing

  func begin(_ version: RemoteVersion) { newVersion = version }

  func append(_ block: [UInt8]) throws(FileError) {
    let file = try write(block, isLast: false).file
    guard size - writebackOffset >= StoreLimits.writebackBytes else { return }
    shim_start_writeback(file.descriptor, writebackOffset, size - writebackOffset)
    writebackOffset = size
  }

  /// A complete file that has yet to be synced and named.
  struct Complete {
    let file: OpenFile
    let stagedPath: String
    let target: SaveTarget
    let size: Int
    let sha256: String
  }

  func finish(_ tail: [UInt8]) throws -> Complete {
    let (file, path) = try write(tail, isLast: true)
    let sha256 = digest.finish()
    // Now, because the lock stops protecting the record once the file has been renamed.
    removeRecord()
    try target.verify(sha256: sha256)
    return Complete(file: file, stagedPath: path, target: target, size: size, sha256: sha256)
  }

  /// The file has left the staging area.
  func didPublish() { opened = nil }

  func close(keepingPartial: Bool) {
    guard let (file, path) = opened.take(), !(keepingPartial && hasRecord) else { return }
    withExtendedLifetime(file) {
      removeRecord()
      unlink(path)
    }
  }

  private func write(_ bytes: [UInt8], isLast: Bool) throws(FileError) -> (file: OpenFile, path: String) {
    if let version = newVersion.take() { try restart(version, isResumable: !isLast) }
    guard let opened else { preconditionFailure("a download wrote before it began") }
    try opened.file.write(bytes, at: size)
    digest.update(bytes[...])
    size += bytes.count
    return opened
  }

  private func restart(_ version: RemoteVersion, isResumable: Bool) throws(FileError) {
    let isResumable = isResumable && version.validator != nil && version.length ?? .max >= StoreLimits.resumableBytes
    if opened == nil, isResumable, let file = try area.lockPartial(key) {
      (opened, hasRecord) = ((file, area.partialPath(key)), true)
    }
    guard let (file, path) = opened else { return opened = try area.createTemporary() }
    // In this order, a crash never leaves a record that describes other bytes.
    removeRecord()
    try FileError.check(ftruncate(file.descriptor, 0))
    (digest, size, writebackOffset) = (Digest(), 0, 0)
    guard isResumable, path == area.partialPath(key) else { return }
    let record = JSONValue.object {
      $0.member("boot", Self.bootID)
      $0.member("validator", ifPresent: version.validator)
      $0.member("length", ifPresent: version.length)
    }
    hasRecord = true
    area.setHasPartial(key, true)
    try OpenFile(area.recordPath(key), O_WRONLY | O_CREAT | O_TRUNC).write(Array(record.bytes), at: 0)
  }

  private func removeRecord() {
    guard exchange(&hasRecord, with: false) else { return }
    unlink(area.recordPath(key))
    area.setHasPartial(key, false)
  }
}
