import JSON
import Messages

/// Detects duplicate rows (records) in a paginated API. If the API's sort order is unstable, nearby pages repeat some
/// rows and omit others, although the number of rows still matches the announced total.
///
/// This type remembers hashes of the latest rows that have an `id`. Each page is a separate task, which passes these
/// hashes to the next page's task, so the window is small: proportional to the page size, within fixed bounds.
struct RecentIDs: Sendable {
  struct Repeats {
    /// Rows that equal an earlier one.
    var rows = 0
    /// Rows with the id of an earlier one, whether or not they are equal.
    var ids = 0
  }

  /// The window holds this many pages of rows, clamped to `capacityRange` rows.
  private static let windowPages = 10
  private static let capacityRange = 500...2_000

  private var ids = RecentHashes()
  private var rows = RecentHashes()

  init() {}

  /// - Parameter tally: the JSON of a `ListingTally`. It has no `row_hashes` if a node of version 0.5.0 wrote it.
  init?(tally: JSONValue) {
    guard let ids = tally["ids"]?.string.flatMap(RecentHashes.init) else { return nil }
    self.ids = ids
    rows = tally["row_hashes"]?.string.flatMap(RecentHashes.init) ?? RecentHashes()
  }

  func write(into tally: inout JSONWriter) {
    tally.member("ids", ids.text)
    tally.member("row_hashes", rows.text)
  }

  /// - Returns: the page's duplicates, or nil if different rows of this page share an ID. In that case `id` is not a
  ///   unique key, and equal rows may be legitimate.
  mutating func add(_ page: JSONValue) -> Repeats? {
    var idHashes: [UInt64] = []
    var rowHashes: [UInt64] = []
    page.forEachElement { row in
      guard let id = row["id"], !id.isNull, !id.isString("") else { return }
      // In JSON:API and in search results, an id is unique only within its type.
      let type = row["type"].map { TaskKey($0.bytes).hash } ?? 0
      idHashes.append(TaskKey.mix(TaskKey.mix(type) ^ TaskKey(id.bytes).hash))
      rowHashes.append(TaskKey.mix(TaskKey(row.bytes).hash))
    }
    let count = Set(idHashes).count
    guard count == Set(rowHashes).count else { return nil }
    let capacity = min(max(Self.windowPages * count, Self.capacityRange.lowerBound), Self.capacityRange.upperBound)
    return Repeats(rows: rows.add(rowHashes, capacity: capacity), ids: ids.add(idHashes, capacity: capacity))
  }
}
