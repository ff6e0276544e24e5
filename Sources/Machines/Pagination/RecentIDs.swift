import Digests
import JSON
import Messages

/// Hashes of the ids of a listing's latest rows. An unstable order repeats rows of nearby pages.
///
/// Each page's task stores them, so their number is proportional to the page size, within bounds.
struct RecentIDs: Sendable {
  /// A false match has a probability below 1 in 100,000 for a million rows.
  private static let hashBytes = 6
  private static let pages = 10
  private static let capacities = 500...2_000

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

  /// - Returns: the number of repeated rows; nil if different rows of this page share an id, which then is not a key.
  mutating func add(_ rows: JSONValue) -> Int? {
    let known = Set(hashes)
    var (page, repeats, isKey) = ([UInt64: JSONValue](), 0, true)
    rows.forEachElement { row in
      guard let id = row["id"], !id.isNull, !id.isString("") else { return }
      // In JSON:API and in search results, an id is unique only within its type.
      let type = row["type"].map { TaskKey($0.bytes).hash } ?? 0
      let hash = TaskKey.mix(TaskKey.mix(type) ^ TaskKey(id.bytes).hash) >> (64 - 8 * Self.hashBytes)
      let twin = page.updateValue(row, forKey: hash)
      if let twin, twin != row { isKey = false }
      if twin != nil || known.contains(hash) { repeats += 1 } else { hashes.append(hash) }
    }
    hashes = hashes.suffix(min(max(Self.pages * page.count, Self.capacities.lowerBound), Self.capacities.upperBound))
    return isKey ? repeats : nil
  }
}
