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
  func entry(for key: CacheKey) throws(FileError) -> CacheEntry? { try find(key)?.entry }

  func add(_ version: CacheEntry.Version, for key: CacheKey) throws(FileError) {
    let found = try find(key)
    let hash = (version.response.finalURL == nil ? found?.hash : key.followed) ?? key.hash
    guard let found else { return try write(CacheEntry(current: version), as: hash) }
    if let entry = found.entry.adding(version) { try write(entry, as: hash) }
  }

  private func find(_ key: CacheKey) throws(FileError) -> (hash: String, entry: CacheEntry)? {
    for case let hash? in [key.followed, key.hash] {
      guard let file = try File.openIfExists(path(of: hash), [.nonBlocking, .noFollow]) else { continue }
      let size = try file.status().size
      if size <= CacheFormat.byteLimit, let entry = CacheFormat.decode(try file.read(size, at: 0)) {
        return (hash, entry)
      }
    }
    return nil
  }

  private func write(_ entry: CacheEntry, as hash: String) throws(FileError) {
    let replacement: AtomicFile
    do { replacement = try AtomicFile(replacing: path(of: hash)) } catch {
      guard error.code == ENOENT else { throw error }
      try Directory.createWithParents(directory(of: hash))
      replacement = try AtomicFile(replacing: path(of: hash))
    }
    for piece in CacheFormat.encode(entry) { try replacement.file.write(piece) }
    try replacement.file.checkDeferredWrites()
    try replacement.replace()
  }

  private func directory(of hash: String) -> String { "\(root)/responses/\(hash.prefix(2))" }
  private func path(of hash: String) -> String { "\(directory(of: hash))/\(hash)" }
}
