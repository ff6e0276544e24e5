internal import Fetch
internal import Glibc
internal import Loop

/// The entries of a cache, each in a file that is replaced in one step, so that several nodes can share them.
///
/// Nothing is synced: an entry that a power failure corrupts is a miss. Every call blocks.
struct ResponseCache: Sendable {
  private static let refusalSuffix = ".private"

  /// The absolute path, without a final slash.
  private let root: String

  init(_ argument: CacheArgument, in store: DirectoryStore) {
    root = ([store.root] + argument.directories).joined(separator: "/")
  }

  /// Nil if there is none, or if it is corrupt. Any other error must not pass for a miss, which replaces the baseline.
  func entry(for key: CacheKey) throws(FileError) -> CacheEntry? { try find(key)?.entry }

  /// Does not read the entry, which may thus be corrupt.
  func hasEntry(for key: CacheKey) -> Bool {
    [key.followed, key.hash].contains { $0.map { Directory.exists(path(of: $0)) } == true }
  }

  func add(_ version: CacheEntry.Version, for key: CacheKey) throws(FileError) {
    let found = try find(key)
    let hash = (version.response.finalURL == nil ? found?.hash : key.followed) ?? key.hash
    guard let found else { return try write(CacheEntry(current: version), as: hash) }
    if let entry = found.entry.adding(version) { try write(entry, as: hash) }
  }

  /// Records a 304.
  func confirm(_ response: CachedResponse, by source: String, for key: CacheKey) throws(FileError) {
    guard let (hash, found) = try find(key), let entry = found.confirming(response, by: source) else { return }
    try write(entry, as: hash)
  }

  /// Records that the request was not sent to a private address, so that an offline job has the same outcome.
  func addRefusal(for key: CacheKey) throws(FileError) {
    try Directory.createWithParents(directory(of: key.hash))
    try AtomicFile.write([], to: path(of: key.hash) + Self.refusalSuffix)
  }

  func hasRefusal(for key: CacheKey) -> Bool { Directory.exists(path(of: key.hash) + Self.refusalSuffix) }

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
