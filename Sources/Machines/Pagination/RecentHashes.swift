import Digests

/// A sliding window of the latest distinct hashes, used to detect duplicate rows during pagination. It serializes to
/// Base64, so that one page's task can pass it to the next.
struct RecentHashes: Sendable {
  /// Hashes are truncated to this length. For a million rows, the probability of a false match is below 1 in 100,000.
  private static let hashBytes = 6

  /// Oldest first.
  private var hashes: [UInt64] = []

  init() {}

  init?(text: String) {
    guard let bytes = Base64.decode(text), bytes.count.isMultiple(of: Self.hashBytes) else { return nil }
    hashes = stride(from: 0, to: bytes.count, by: Self.hashBytes).map {
      bytes[$0..<$0 + Self.hashBytes].reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }
  }

  var text: String {
    var bytes: [UInt8] = []
    for hash in hashes {
      for index in 0..<Self.hashBytes { bytes.append(UInt8(truncatingIfNeeded: hash >> (8 * index))) }
    }
    return Base64.encode(bytes)
  }

  /// - Returns: the number of duplicates, meaning hashes that were already in the window or that repeat within `added`.
  mutating func add(_ added: [UInt64], capacity: Int) -> Int {
    var seen = Set(hashes)
    let new = added.map { $0 >> (64 - 8 * Self.hashBytes) }.filter { seen.insert($0).inserted }
    hashes = (hashes + new).suffix(capacity)
    return added.count - new.count
  }
}
