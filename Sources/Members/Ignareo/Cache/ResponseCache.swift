internal import Fetch
internal import Glibc
internal import Loop

/// The entries of a cache, each in a file that is replaced in one step, so that several nodes can share them.
///
/// Nothing is synced: an entry that a power failure corrupts is a miss. Every call blocks.
struct ResponseCache: Sendable {
  /// The absolute path, without a final slash.
  let root: String

  /// Nil if there is none, or if it is corrupt. Any other error must not pass for a miss, which replaces the baseline.
  func entry(for key: CacheKey) throws(FileError) -> CacheEntry? {
    guard let file = try File.openIfExists(path(of: key), [.nonBlocking, .noFollow]) else { return nil }
    let size = try file.status().size
    return size <= CacheFormat.byteLimit ? CacheFormat.decode(try file.read(size, at: 0)) : nil
  }

  func add(_ version: CacheEntry.Version, for key: CacheKey) throws(FileError) {
    guard let stored = try entry(for: key) else { return try write(CacheEntry(current: version), for: key) }
    if let entry = stored.adding(version) { try write(entry, for: key) }
  }

  private func write(_ entry: CacheEntry, for key: CacheKey) throws(FileError) {
    let replacement: AtomicFile
    do { replacement = try AtomicFile(replacing: path(of: key)) } catch {
      guard error.code == ENOENT else { throw error }
      try Directory.createWithParents(directory(of: key))
      replacement = try AtomicFile(replacing: path(of: key))
    }
    for piece in CacheFormat.encode(entry) { try replacement.file.write(piece) }
    try replacement.file.checkDeferredWrites()
    try replacement.replace()
  }

  private func directory(of key: CacheKey) -> String { "\(root)/responses/\(key.hash.prefix(2))" }
  private func path(of key: CacheKey) -> String { "\(directory(of: key))/\(key.hash)" }
}
