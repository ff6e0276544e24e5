internal import Glibc
internal import Loop

/// A store (a destination for downloads) that is a directory on the node. Two threads do all of its I/O and hashing,
/// regardless of the number of downloads.
///
/// A download is written to a hidden staging area, where a later attempt can resume it. The finished file is then
/// published: synced and renamed to its final path.
final class DirectoryStore: Store {
  private let name: String
  let root: String
  private let area: StagingArea
  /// Writes and hashes files. Separate from the commit thread, so that large files keep streaming during a sync.
  private let writer: BackgroundThread
  /// Syncs finished files and renames them to their final paths, on its own thread (the commit thread).
  private let committer: GroupCommit
  /// Reads and writes the HTTP response caches in this store. The thread starts on first use. Guarded by: its lock.
  private let cacheThread = Lock<BackgroundThread?>(nil)

  init(_ location: String, named name: String) throws(StoreSetupError) {
    // A file that exceeds `ulimit -f` must fail its task with EFBIG instead of killing the node.
    signal(SIGXFSZ, SIG_IGN)
    self.name = name
    root = try Self.create(location)
    area = StagingArea(in: root)
    writer = try .forStore("store-write")
    committer = try GroupCommit(root: root, area: area)
  }

  func destination(for target: SaveTarget, _ context: TaskContext) -> any Destination {
    FileDestination(store: self, staged: StagedFile(target, in: area), loop: context.runner.loop)
  }

  /// Returns the first bytes of the existing file that the download would replace, or nil if there is no such file.
  func firstBytes(ofFileAt target: SaveTarget, _ context: TaskContext) async -> [UInt8]? {
    await writer.run(on: context.runner.loop) { [root] in try? Publisher(root: root).start(ofFileAt: target) }
  }

  /// Returns the existing file that the download would replace, if that file already has the given content.
  func file(at target: SaveTarget, with content: FileContent, _ context: TaskContext) async throws -> SavedFile? {
    let loop = context.runner.loop
    let existing = await writer.run(on: loop) { [root] in
      try? Publisher(root: root).file(at: target, size: content.bytes)
    }
    guard let existing else { return nil }
    let hasher = FileHasher(existing.file, size: content.bytes)
    while true {
      try Task.checkCancellation()
      // A step returns nil until the hash is complete. A read error yields an empty hash, which never matches, so the
      // file is written again.
      guard let sha256 = await writer.run(on: loop, { do { return try hasher.step() } catch { return "" } }) else {
        continue
      }
      return sha256 == content.sha256 ? SavedFile(path: existing.path, bytes: content.bytes, sha256: sha256) : nil
    }
  }

  /// Runs `work` on the cache thread. The time spent waiting does not count toward the attempt's timeout.
  func onCacheThread<Value: Sendable>(_ context: TaskContext, _ work: @escaping @Sendable () throws -> Value)
    async throws -> Value
  {
    let thread = cacheThread.withLock {
      $0 = $0 ?? (try? BackgroundThread("cache"))
      return $0 ?? writer
    }
    context.run.shared.setTimeoutPaused(true)
    defer { context.run.shared.setTimeoutPaused(false) }
    return try await translatingErrors { try await thread.perform(on: context.runner.loop, work) }
  }

  /// Creates the store's directory and its parents.
  ///
  /// - Returns: the directory's absolute path.
  private static func create(_ location: String) throws(StoreSetupError) -> String {
    do throws(FileError) {
      try Directory.createWithParents(location + "/", permissions: StoreLimits.directoryPermissions)
      return try Directory.resolve(location + "/")
    } catch {
      throw StoreSetupError("cannot use \(location) as a directory: \(error.reason)")
    }
  }

  /// Runs `body`, and converts a `FileError` into a `TaskFailure`, with a suggested fix where there is one.
  private func translatingErrors<Value>(_ body: () async throws -> Value) async throws -> Value {
    do { return try await body() } catch let error as FileError {
      let cause = "cannot write to \(root): \(error.reason)"
      let fix =
        switch error.code {
        case ENOSPC, EDQUOT: "free some disk space"
        case EROFS, EACCES, EPERM, ENOTDIR: "make it a writable directory"
        case ENODEV: "create or mount the directory"
        case EFBIG: throw TaskFailure(.tooLarge, cause)
        default: throw TaskFailure(.internal, cause)
        }
      throw TaskFailure.storeFailure("\(cause); \(fix)", directory: name)
    }
  }

  /// Receives the bytes of one download and writes them to its staged file.
  private final class FileDestination: Destination {
    private let store: DirectoryStore
    private let staged: StagedFile
    private let loop: EventLoop

    init(store: DirectoryStore, staged: StagedFile, loop: EventLoop) {
      self.store = store
      self.staged = staged
      self.loop = loop
    }

    /// Reopens the partial file of an earlier attempt and hashes its content. Returns the offset at which the download
    /// resumes, or nil if the download must start over.
    func recover(isRetry: Bool) async throws -> (version: RemoteVersion, offset: Int)? {
      // A retry always checks the disk, because the earlier attempt may have run in another process that shares the
      // directory.
      guard isRetry || staged.mayHavePartial, let partial = try await onWriter({ try $0.recover() }) else { return nil }
      while staged.size < partial.offset {
        try Task.checkCancellation()
        try await onWriter { try $0.rehash(upTo: partial.offset) }
      }
      return partial
    }

    func begin(_ version: RemoteVersion) { staged.begin(version) }

    func write(_ block: [UInt8]) async throws { try await onWriter { try $0.append(block) } }

    func publish(_ tail: [UInt8]) async throws -> SavedFile {
      try await store.translatingErrors { try await store.committer.commit(staged, tail: tail) }
    }

    func abandon(keepingPartial: Bool) async {
      guard staged.isOpen else { return }
      await store.writer.run(on: loop) { [store, staged] in
        staged.close(keepingPartial: keepingPartial)
        store.area.cleanUp()
      }
    }

    private func onWriter<Value: Sendable>(
      _ body: @escaping @Sendable (StagedFile) throws -> Value
    ) async throws -> Value {
      try await store.translatingErrors { try await store.writer.perform(on: loop) { [staged] in try body(staged) } }
    }
  }
}
