internal import CLinux
internal import Clockwork
internal import Fetch
internal import Glibc
internal import Loop

/// The hidden directory of a store that holds unfinished files. It exists only while there are any.
///
/// A file in use is locked with `flock`, so several processes can share the directory. `KEY.part` can be resumed if
/// `KEY.resume` describes it. All calls but `mayHavePartial` block.
final class StagingArea: Sendable {
  private let root: String
  private let path: String
  /// Spares a fresh download the trip to the disk thread.
  private let partials = Lock<Set<String>>([])
  private let lastSweep = Lock(MonotonicClock.now)

  init(in root: String) {
    (self.root, path) = (root, "\(root)/\(SavePath.reservedPrefix)-partial")
    sweep()
  }

  func partialPath(_ key: String) -> String { "\(path)/\(key).part" }
  func recordPath(_ key: String) -> String { "\(path)/\(key).resume" }

  func mayHavePartial(_ key: String) -> Bool { partials.withLock { $0.contains(key) } }

  func setHasPartial(_ key: String, _ hasPartial: Bool) {
    partials.withLock { _ = hasPartial ? $0.update(with: key) : $0.remove(key) }
  }

  /// A new, locked file that no other download can know.
  func createTemporary() throws(FileError) -> (OpenFile, path: String) {
    let name = "\(path)/\(String(UInt64.random(in: 0 ... .max), radix: 36)).tmp"
    let file = try create(name, O_EXCL)
    flock(file.descriptor, LOCK_EX | LOCK_NB)
    return (file, name)
  }

  /// Opens or creates the partial file. Nil if another copy of the task has it, or if locks do not work here.
  func lockPartial(_ key: String) throws(FileError) -> OpenFile? {
    let file = try create(partialPath(key), 0)
    guard flock(file.descriptor, LOCK_EX | LOCK_NB) == 0 else {
      if errno != EWOULDBLOCK { unlink(partialPath(key)) }
      return nil
    }
    return isStill(file, at: partialPath(key)) ? file : nil
  }

  /// Removes the directory if it is empty, and stale files now and then.
  func tidy() {
    guard rmdir(path) != 0, errno == ENOTEMPTY else { return }
    let now = MonotonicClock.now
    guard now - lastSweep.withLock({ $0 }) > StoreLimits.sweepInterval else { return }
    lastSweep.withLock { $0 = now }
    sweep()
  }

  private func create(_ name: String, _ flags: Int32) throws(FileError) -> OpenFile {
    // Another thread or process may remove the empty directory between any two calls.
    for _ in 0..<16 {
      do { return try OpenFile(name, O_RDWR | O_CREAT | flags) } catch { if error.code != ENOENT { throw error } }
      if mkdir(path, 0o777) == 0 || errno == EEXIST { continue }
      guard errno == ENOENT else { throw FileError(code: errno) }
      // The store was deleted. If its parent is gone too, a disk is probably no longer mounted.
      if mkdir(root, 0o777) != 0, errno != EEXIST { throw FileError(code: errno == ENOENT ? ENODEV : errno) }
    }
    throw FileError(code: EAGAIN)
  }

  /// The previous holder of the lock may have published or removed the file after it was opened here.
  private func isStill(_ file: OpenFile, at name: String) -> Bool {
    var named = stat()
    return lstat(name, &named) == 0 && (try? file.status())?.st_ino == named.st_ino
  }

  /// Deletes what dead processes left, except for recent files that can be resumed.
  private func sweep() {
    var status = stat()
    guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, let listing = opendir(path) else { return }
    defer { closedir(listing) }
    while let entry = readdir(listing) {
      let name = withUnsafePointer(to: &entry.pointee.d_name.0) { String(cString: $0) }
      let key = String(name.prefix { $0 != "." })
      if name.hasSuffix(".resume"), access(partialPath(key), F_OK) != 0 { unlink(recordPath(key)) }
      if name.hasSuffix(".part") || name.hasSuffix(".tmp") { sweep("\(path)/\(name)", key: key) }
    }
    rmdir(path)
  }

  private func sweep(_ name: String, key: String) {
    guard let file = try? OpenFile(name, O_RDWR | O_NONBLOCK), let status = try? file.status() else { return }
    let isRecent = time(nil) - Int(Duration(status.st_mtim).components.seconds) < StoreLimits.partialRetentionSeconds
    if isRecent, access(recordPath(key), F_OK) == 0 { return setHasPartial(key, true) }
    guard flock(file.descriptor, LOCK_EX | LOCK_NB) == 0, isStill(file, at: name) else { return }
    unlink(recordPath(key))
    unlink(name)
    setHasPartial(key, false)
  }
}
