import Fetch
import Ignareo
import Loop

/// Computes the version (content hash) of each file that a job uploads from a node embedded in this process, so that a
/// rerun can detect changed files. Hashing runs off the event loop.
struct FileVersions {
  private static let maxCachedFiles = 1_024

  /// The sets of files that tasks may upload, keyed by name.
  private let stores: [String: ReadableStore]
  private let loop: EventLoop
  private lazy var thread = try? BackgroundThread("file-versions")
  /// Versions keyed by `[store, path]`. They are cached because many input rows may upload the same file.
  private var cache: [[String]: String] = [:]

  init(_ stores: [String: ReadableStore], on loop: EventLoop) {
    self.stores = stores
    self.loop = loop
  }

  /// Nil if the file is unreadable, as when it was deleted after its upload.
  mutating func version(of file: StoredFile) async throws -> String? {
    try Task.checkCancellation()
    if let cached = cache[[file.store, file.path]] { return cached }
    let read: @Sendable () -> String? = { [stores] in try? stores[file.store]?.version(of: file.path) }
    let version = if let thread { await thread.run(on: loop, read) } else { read() }
    if cache.count >= Self.maxCachedFiles { cache.removeAll() }
    cache[[file.store, file.path]] = version
    return version
  }
}
