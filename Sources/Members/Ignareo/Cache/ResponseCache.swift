internal import Fetch
internal import Glibc
internal import Loop

/// An on-disk cache of HTTP responses. Each entry is a file that is replaced atomically, so several nodes can share the
/// cache.
///
/// Files are not synced to disk; an entry that a power failure corrupts counts as a miss. Every call blocks.
struct ResponseCache: Sendable {
  /// The suffix of the empty marker file that `addRefusal` writes.
  private static let refusalSuffix = ".private"

  /// The absolute path of the cache directory, without a trailing slash.
  private let root: String

  init(_ argument: CacheArgument, in store: DirectoryStore) {
    root = ([store.root] + argument.directories).joined(separator: "/")
  }

  /// Returns nil if the entry is missing or corrupt. Other errors are thrown, because after a miss the new response
  /// would replace the earlier version that change detection compares with.
  func entry(for key: CacheKey) throws(FileError) -> CacheEntry? { try find(key)?.entry }

  /// Whether an entry's file exists. The file is not read, so the entry may be corrupt.
  func hasEntry(for key: CacheKey) -> Bool {
    [key.redirectedHash, key.hash].contains { $0.map { Directory.exists(path(of: $0)) } == true }
  }

  func add(_ version: CacheEntry.Version, for key: CacheKey) throws(FileError) {
    let existing = try find(key)
    // A response that was reached through redirects gets the key's second hash. Any other response updates the existing
    // entry, if there is one.
    let hash = (version.response.finalURL == nil ? existing?.hash : key.redirectedHash) ?? key.hash
    guard let existing else { return try write(CacheEntry(current: version), as: hash) }
    if let entry = existing.entry.adding(version) { try write(entry, as: hash) }
  }

  /// Records that a 304 confirmed `response` for `source`, a hash of the request's secrets and proxy.
  func confirm(_ response: CachedResponse, by source: String, for key: CacheKey) throws(FileError) {
    guard let (hash, existing) = try find(key), let entry = existing.confirming(response, by: source) else { return }
    try write(entry, as: hash)
  }

  /// Records that the request was blocked because it targeted a private address, so that an offline replay has the same
  /// outcome.
  func addRefusal(for key: CacheKey) throws(FileError) {
    try Directory.createWithParents(directory(of: key.hash))
    try AtomicFile.write([], to: path(of: key.hash) + Self.refusalSuffix)
  }

  func hasRefusal(for key: CacheKey) -> Bool { Directory.exists(path(of: key.hash) + Self.refusalSuffix) }

  /// Returns the entry and the hash that it is stored under. An entry for the end of a redirect chain takes precedence.
  private func find(_ key: CacheKey) throws(FileError) -> (hash: String, entry: CacheEntry)? {
    for case let hash? in [key.redirectedHash, key.hash] {
      guard let file = try File.openIfExists(path(of: hash), [.nonBlocking, .noFollow]) else { continue }
      let size = try file.status().size
      if size <= CacheFormat.maxFileBytes, let entry = CacheFormat.decode(try file.read(size, at: 0)) {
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
