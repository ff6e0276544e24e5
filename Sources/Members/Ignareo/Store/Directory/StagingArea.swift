internal import Clockwork
internal import Fetch
internal import Glibc
internal import Loop

/// The hidden directory that holds a store's unfinished downloads. The directory exists only while it has files.
///
/// A file in use is locked with `flock`, so several processes can share the directory. A partial file `KEY.part`, where
/// the key is a hash of the request, can be resumed if its record `KEY.resume` exists. Methods that access the disk
/// block; `mayHavePartial` does not.
final class StagingArea: Sendable {
  private let root: String
  private let path: String
  /// The keys of the known partial files, so that a new download can skip a round trip to the I/O thread.
  private let partials = Lock<Set<String>>([])
  private let lastSweep = Lock(MonotonicClock.now)

  init(in root: String) {
    self.root = root
    path = "\(root)/\(SavePath.reservedPrefix)-partial"
    sweep()
  }

  func partialPath(_ key: String) -> String { "\(path)/\(key).part" }
  func recordPath(_ key: String) -> String { "\(path)/\(key).resume" }

  func mayHavePartial(_ key: String) -> Bool { partials.withLock { $0.contains(key) } }

  func setHasPartial(_ key: String, _ hasPartial: Bool) {
    partials.withLock { _ = hasPartial ? $0.update(with: key) : $0.remove(key) }
  }

  /// Creates and locks a file with a random name, which no other download can use.
  func createTemporary() throws(FileError) -> File {
    let file = try create("\(path)/\(String(UInt64.random(in: 0 ... .max), radix: 36)).tmp", .createNew)
    try? file.lock()
    return file
  }

  /// Opens or creates the partial file, and locks it. Returns nil if another attempt of the same download holds the
  /// lock, or if the file system does not support locks.
  func lockPartial(_ key: String) throws(FileError) -> File? {
    let file = try create(partialPath(key), .create)
    do { try file.lock() } catch {
      if error.code != EWOULDBLOCK { try? Directory.removeFile(file.name) }
      return nil
    }
    return isStillAtItsPath(file) ? file : nil
  }

  /// Removes the directory if it is empty. If not, deletes stale files, at most once per sweep interval.
  func cleanUp() {
    do { return try Directory.removeEmpty(path) } catch { guard error.code == ENOTEMPTY else { return } }
    let now = MonotonicClock.now
    guard now - lastSweep.withLock({ $0 }) > StoreLimits.sweepInterval else { return }
    lastSweep.withLock { $0 = now }
    sweep()
  }

  private func create(_ name: String, _ creation: File.Options) throws(FileError) -> File {
    // Another thread or process may remove the empty directory between any two calls.
    for _ in 0..<16 {
      do { return try File(name, [.readWrite, .noFollow, creation], permissions: StoreLimits.filePermissions) } catch {
        if error.code != ENOENT { throw error }
      }
      if try Self.createIfParentExists(path) { continue }
      // The store was deleted. If its parent is gone too, a disk is probably no longer mounted.
      if try !Self.createIfParentExists(root) { throw FileError("create the directory \(root)", code: ENODEV) }
    }
    throw FileError("open \(name)", code: EAGAIN)
  }

  private static func createIfParentExists(_ path: String) throws(FileError) -> Bool {
    do { try Directory.create(path, permissions: StoreLimits.directoryPermissions) } catch {
      guard error.code == ENOENT else { throw error }
      return false
    }
    return true
  }

  /// Whether the file's path still refers to the open file. The previous holder of the lock may have renamed or removed
  /// the file after this process opened it.
  private func isStillAtItsPath(_ file: File) -> Bool {
    (try? FileStatus(at: file.name, followsLink: false).inode == file.status().inode) == true
  }

  /// Deletes the files that dead processes have left, except for recent files that can be resumed.
  private func sweep() {
    guard (try? FileStatus(at: path, followsLink: false).isDirectory) == true else { return }
    for name in (try? Directory.names(in: path)) ?? [] {
      let key = String(name.prefix { $0 != "." })
      if name.hasSuffix(".resume"), !Directory.exists(partialPath(key)) { try? Directory.removeFile(recordPath(key)) }
      if name.hasSuffix(".part") || name.hasSuffix(".tmp") { try? sweep("\(path)/\(name)", key: key) }
    }
    try? Directory.removeEmpty(path)
  }

  /// Deletes one file, unless it is recent and resumable. Throws if the file is locked, which means that it is in use.
  private func sweep(_ name: String, key: String) throws(FileError) {
    let file = try File(name, [.readWrite, .nonBlocking, .noFollow])
    let age = time(nil) - Int(try file.status().modified.components.seconds)
    if age < StoreLimits.partialRetentionSeconds, Directory.exists(recordPath(key)) { return setHasPartial(key, true) }
    try file.lock()
    guard isStillAtItsPath(file) else { return }
    withExtendedLifetime(file) {
      for path in [recordPath(key), name] { try? Directory.removeFile(path) }
    }
    setHasPartial(key, false)
  }
}
