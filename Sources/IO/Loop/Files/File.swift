import CLinux
import Clockwork
import Glibc

/// An open file descriptor with blocking I/O. It is opened with `O_CLOEXEC` and closed when the last reference is
/// released. The standard streams are the exception: this class neither opens nor closes them.
package final class File: Sendable {
  /// The flags of open(2).
  package struct Options: OptionSet, Sendable {
    package let rawValue: Int32

    package init(rawValue: Int32) { self.rawValue = rawValue }

    package static let readOnly = Options(rawValue: O_RDONLY)
    package static let writeOnly = Options(rawValue: O_WRONLY)
    package static let readWrite = Options(rawValue: O_RDWR)
    package static let create = Options(rawValue: O_CREAT)
    /// Fails with `EEXIST` if the file exists.
    package static let createNew = Options(rawValue: O_CREAT | O_EXCL)
    package static let truncate = Options(rawValue: O_TRUNC)
    package static let append = Options(rawValue: O_APPEND)
    /// Opening does not wait for the other end of a FIFO (`O_NONBLOCK`). If the file is a terminal, it does not become
    /// the process's controlling terminal (`O_NOCTTY`).
    package static let nonBlocking = Options(rawValue: O_NONBLOCK | O_NOCTTY)
    /// Fails with `ELOOP` if the last component is a symbolic link.
    package static let noFollow = Options(rawValue: O_NOFOLLOW)
    static let directory = Options(rawValue: O_DIRECTORY)
  }

  package enum SyncScope: Sendable {
    /// Flushes the contents and the size, with fdatasync(2).
    case data
    /// Flushes the contents and all metadata, with fsync(2).
    case all
  }

  package static let standardInput = File(standardStream: STDIN_FILENO, name: "standard input")
  package static let standardOutput = File(standardStream: STDOUT_FILENO, name: "standard output")
  package static let standardError = File(standardStream: STDERR_FILENO, name: "standard error")

  private static let chunkBytes = 16 << 10

  package let descriptor: Int32
  /// The name that error messages use for this file.
  package let name: String
  private let ownsDescriptor: Bool

  /// Opens the file at `path`.
  ///
  /// - Parameters:
  ///   - permissions: the mode of a newly created file, before the umask is applied.
  ///   - directory: the base of a relative path; nil for the working directory.
  ///   - name: the name to use in error messages instead of `path`.
  package init(
    _ path: String, _ options: Options = .readOnly, permissions: UInt32 = 0o600, in directory: File? = nil,
    name: String? = nil
  ) throws(FileError) {
    let opened = openat(directory?.descriptor ?? AT_FDCWD, path, options.rawValue | O_CLOEXEC, permissions)
    descriptor = try FileError.check(opened, "open \(name ?? path)")
    self.name = name ?? path
    ownsDescriptor = true
  }

  /// Creates an empty file that exists only in memory, with memfd_create(2).
  package init(inMemoryNamed name: String) throws(FileError) {
    descriptor = try FileError.check(shim_memory_file(name), "create a memory file for \(name)")
    self.name = name
    ownsDescriptor = true
  }

  init(adopting descriptor: Int32, name: String) {
    self.descriptor = descriptor
    self.name = name
    ownsDescriptor = true
  }

  private init(standardStream descriptor: Int32, name: String) {
    // If stdout or stderr was closed at startup, `ProcessSetup` has reopened it as `/dev/null`, where writes would
    // succeed and the output would be lost silently. Use an invalid descriptor so that writes fail.
    let isClosed = descriptor != STDIN_FILENO && ProcessSetup.closedStandardStreams.contains(descriptor)
    self.descriptor = isClosed ? -1 : descriptor
    self.name = name
    ownsDescriptor = false
  }

  deinit { if ownsDescriptor { close(descriptor) } }

  /// Opens a file, or returns nil if it does not exist.
  package static func openIfExists(_ path: String, _ options: Options = .readOnly) throws(FileError) -> File? {
    do { return try File(path, options) } catch {
      guard error.code == ENOENT else { throw error }
      return nil
    }
  }

  /// Creates a file with mode 0600, whose path is `prefix` followed by six random characters.
  ///
  /// - Parameter name: the name to use in error messages instead of the random path.
  package static func createTemporary(prefix: String, name: String) throws(FileError) -> (file: File, path: String) {
    let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789")
    var remainingAttempts = 100
    while true {
      let path = prefix + (0..<6).compactMap { _ in alphabet.randomElement() }
      remainingAttempts -= 1
      do { return (try File(path, [.readWrite, .createNew], name: name), path) } catch {
        guard error.code == EEXIST, remainingAttempts > 0 else {
          throw FileError("create a temporary file for \(name)", code: error.code)
        }
      }
    }
  }

  // MARK: Metadata

  package func status() throws(FileError) -> FileStatus { try FileStatus(of: self) }

  /// When the file was created (btime), since the Unix epoch; nil if the file system does not record that.
  package var birthTime: (seconds: Int64, nanoseconds: UInt32)? {
    var time = statx_timestamp()
    return shim_birth_time(descriptor, &time) == 0 ? nil : (time.tv_sec, time.tv_nsec)
  }

  /// Copies the owner, group and permissions from `status`. Best effort: errors such as `EPERM` are ignored.
  package func copyOwnerAndPermissions(from status: FileStatus) {
    fchown(descriptor, status.owner, status.group)
    fchmod(descriptor, status.permissions)
  }

  /// Sets the modification time, unless it is later already. Best effort: errors are ignored.
  package func postdate(to time: Duration) {
    guard let modified = try? status().modified, modified < time else { return }
    let later = timespec(
      tv_sec: Int(time.components.seconds), tv_nsec: Int(time.components.attoseconds / 1_000_000_000))
    futimens(descriptor, [later, later])
  }

  /// Clears the permission bits for group and others. Best effort: a failure of fchmod(2) is ignored.
  package func restrictToOwner() throws(FileError) { fchmod(descriptor, try status().permissions & 0o700) }

  // MARK: Reading

  /// Returns up to `limit` bytes from the start of a file or a pipe.
  package static func contents(at path: String, limit: Int = 1 << 20) throws(FileError) -> [UInt8] {
    try File(path).readToEnd(limit: limit)
  }

  /// Like `contents`, but returns nil if the file does not exist. Every other error is thrown with the operation `read
  /// <path>`, even if it was the open that failed.
  package static func contentsIfExists(at path: String, limit: Int) throws(FileError) -> [UInt8]? {
    do { return try contents(at: path, limit: limit) } catch {
      guard error.code == ENOENT else { throw FileError("read \(path)", code: error.code) }
      return nil
    }
  }

  /// Returns up to the first 1 MiB of a file as UTF-8 text, or an empty string if the file cannot be read.
  package static func text(at path: String) -> String {
    String(decoding: (try? contents(at: path)) ?? [], as: UTF8.self)
  }

  /// Reads from the current file offset until EOF or `limit` bytes.
  package func readToEnd(limit: Int) throws(FileError) -> [UInt8] {
    var bytes: [UInt8] = []
    while bytes.count < limit {
      let chunk = try read(upTo: min(Self.chunkBytes, limit - bytes.count))
      guard !chunk.isEmpty else { break }
      bytes += chunk
    }
    return bytes
  }

  /// Performs one read(2) at the current file offset. Returns an empty array at EOF.
  package func read(upTo limit: Int) throws(FileError) -> [UInt8] {
    try makeArray(capacity: limit) { buffer in
      var count: Int
      repeat { count = Glibc.read(descriptor, buffer.baseAddress, limit) } while count < 0 && errno == EINTR
      return count
    }
  }

  /// Reads `limit` bytes at `offset`. Returns fewer only at EOF.
  package func read(_ limit: Int, at offset: Int) throws(FileError) -> [UInt8] {
    try makeArray(capacity: limit) { buffer in
      var done = 0
      while done < limit {
        let count = pread(descriptor, buffer.extracting(done...).baseAddress, limit - done, offset + done)
        if count == 0 { break }
        if count > 0 { done += count } else if errno != EINTR { return -1 }
      }
      return done
    }
  }

  /// Allocates an array and lets `read` fill it.
  ///
  /// - Parameter read: returns the number of bytes read, or -1 with `errno` set.
  private func makeArray(capacity: Int, _ read: (UnsafeMutableBufferPointer<UInt8>) -> Int) throws(FileError)
    -> [UInt8]
  {
    var code: Int32?
    let bytes = [UInt8](unsafeUninitializedCapacity: capacity) { buffer, initialized in
      let count = read(buffer)
      if count < 0 { code = errno } else { initialized = count }
    }
    if let code { throw FileError("read \(name)", code: code) }
    return bytes
  }

  /// Increases the kernel's readahead for this file.
  package func adviseSequentialReads() { posix_fadvise(descriptor, 0, 0, POSIX_FADV_SEQUENTIAL) }

  // MARK: Writing

  /// Writes all of `bytes` at `offset`, or at the current file offset if `offset` is nil.
  package func write(_ bytes: ArraySlice<UInt8>, at offset: Int? = nil) throws(FileError) {
    var done = 0
    while done < bytes.count {
      let count = bytes.dropFirst(done).withUnsafeBytes { rest in
        guard let offset else { return Glibc.write(descriptor, rest.baseAddress, rest.count) }
        return pwrite(descriptor, rest.baseAddress, rest.count, offset + done)
      }
      // Some file systems report a full disk by writing zero bytes. Retrying would loop forever, so use `ENOSPC`.
      let code = count < 0 ? errno : ENOSPC
      if count > 0 {
        done += count
      } else if code == EAGAIN {
        // The descriptor is non-blocking, for example because another process that shares the pipe has set
        // `O_NONBLOCK`. Wait until it is writable.
        var writable = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        poll(&writable, 1, -1)
      } else if code != EINTR {
        throw FileError("write \(name)", code: code)
      }
    }
  }

  /// Like `write`, but if the file is a terminal, escapes control characters so that the terminal does not interpret
  /// them.
  package func writeForDisplay(_ bytes: ArraySlice<UInt8>) throws(FileError) {
    try write(isatty(descriptor) == 1 ? TerminalEscaping.escape(bytes) : bytes)
  }

  /// Like `write`, but on Linux 6.14 and later the data is dropped from the page cache after writeback
  /// (`RWF_DONTCACHE`). For a large file this saves two thirds of the CPU time, because the kernel reuses the same few
  /// pages instead of filling the cache.
  package func writeUncached(_ bytes: ArraySlice<UInt8>, at offset: Int) throws(FileError) {
    let done = max(0, bytes.withUnsafeBytes { shim_write_uncached(descriptor, $0.baseAddress, $0.count, offset) })
    try write(bytes.dropFirst(done), at: offset + done)
  }

  package func truncate(to size: Int) throws(FileError) {
    try FileError.check(ftruncate(descriptor, size), "truncate \(name)")
  }

  /// Seeks to the start of the file. Has no effect on a pipe or a terminal.
  package func rewind() { lseek(descriptor, 0, SEEK_SET) }

  // MARK: Durability

  package func sync(_ scope: SyncScope) throws(FileError) {
    try FileError.check(scope == .data ? fdatasync(descriptor) : fsync(descriptor), "sync \(name)")
  }

  /// Like `sync`, but ignores `EINVAL`, which means that the file cannot be synced. Pipes and devices return it, and so
  /// do directories on some file systems.
  package func syncIfSupported(_ scope: SyncScope) throws(FileError) {
    do { try sync(scope) } catch { if error.code != EINVAL { throw error } }
  }

  /// Flushes the whole file system that contains this file, including writes by other processes (syncfs(2)).
  package func syncFileSystem() throws(FileError) { try FileError.check(syncfs(descriptor), "sync \(name)") }

  /// Starts writeback of a byte range without waiting for it to complete.
  package func startWriteback(of range: Range<Int>) { shim_start_writeback(descriptor, range.lowerBound, range.count) }

  /// Throws the write errors that NFS reports only on close(2). It closes a duplicate of the descriptor to get them, so
  /// the file stays open.
  package func checkDeferredWrites() throws(FileError) {
    try FileError.check(close(duplicateDescriptor()), "write \(name)")
  }

  private func duplicateDescriptor() throws(FileError) -> Int32 {
    try FileError.check(fcntl(descriptor, F_DUPFD_CLOEXEC, 0), "open \(name)")
  }

  // MARK: Locking

  /// A flock(2) lock that can outlive its `File`, because it holds a duplicate of the file's descriptor.
  package struct DetachedLock: Sendable {
    fileprivate let descriptor: Int32

    /// Closes the duplicate descriptor. The lock is released once the `File` is closed too. Must be called at most
    /// once.
    package func release() { close(descriptor) }
  }

  /// Acquires an exclusive flock(2) without waiting. The lock is held until the file is closed.
  ///
  /// - Throws: `EWOULDBLOCK` if the lock is already held, or another error if the file system does not support locks.
  package func lock() throws(FileError) { try FileError.check(flock(descriptor, LOCK_EX | LOCK_NB), "lock \(name)") }

  /// Like `lock`, but the lock survives closing this file. It is then held until `DetachedLock.release()` is called or
  /// the process exits.
  package func lockUntilReleased() throws(FileError) -> DetachedLock {
    try lock()
    return DetachedLock(descriptor: try duplicateDescriptor())
  }

  /// Tries to acquire an open file description (OFD) write lock on the whole file, without waiting. The lock is held
  /// until the file is closed, and does not conflict with flock(2) locks.
  ///
  /// - Returns: false only if a conflicting lock is held. Any other failure, such as a file system that does not
  ///   support locks, returns true although no lock was acquired.
  package func tryWriteLock() -> Bool {
    // The value of `F_OFD_SETLK`, which glibc defines only with `_GNU_SOURCE`.
    let setLock: Int32 = 37
    var lock = Glibc.flock()
    lock.l_type = Int16(F_WRLCK)
    lock.l_whence = Int16(SEEK_SET)
    return fcntl(descriptor, setLock, &lock) == 0 || errno != EAGAIN && errno != EACCES
  }
}
