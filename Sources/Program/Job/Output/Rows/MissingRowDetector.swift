import Clockwork
import JSON
import Messages
import Pagination

/// Detects signs that the output of `--rows` is incomplete although all requests succeeded: further pages that were not
/// fetched, and rows that repeat within a listing (the pages of one paginated request).
struct MissingRowDetector {
  private static let maxRememberedRows = 1_000_000

  private var seen: Set<UInt64> = []
  private var repeats = 0
  private var unfetched = UnfetchedPages()

  /// - Parameter value: the members of the task's value.
  mutating func add(_ rows: JSONValue, at pointer: PagePointer, in document: JSONValue, value: [String: JSONValue]) {
    // A response without `listing` was fetched without pagination, so check whether it points to further pages.
    guard let listing = value["listing"]?.string else {
      return unfetched.add(
        url: value["url"]?.string ?? "", headers: value["headers"] ?? .null, document: document, rows: pointer)
    }
    // Mix the listing into each hash, so that equal rows of different listings do not count as repeats.
    let salt = TaskKey(listing.utf8).hash
    rows.forEachElement { row in
      // Rows without an id may legitimately be equal.
      guard seen.count < Self.maxRememberedRows, row["id"] != nil else { return }
      if !seen.insert(salt ^ TaskKey(row.bytes).hash).inserted { repeats += 1 }
    }
  }

  var warnings: [String] {
    var warnings = unfetched.warning.map { [$0] } ?? []
    if repeats > 0 {
      warnings.append(
        "\(repeats.counted("row")) came twice, so others may be missing; ask the API for a stable order")
    }
    return warnings.map(\.printable)
  }
}
