import JSON
import Messages

/// A summary of the rows (the listed records) in one page of a paginated API, used to decide where pagination ends. The
/// user may configure where the rows are in the page's JSON. If not, any array near the top may hold them.
struct PageContent {
  /// Arrays under these names hold metadata, not rows, and differ even between empty pages.
  private static let metadata: Set = ["links", "_links", "meta", "metadata", "paging", "pagination"]

  /// The number of rows. Nil if the page has no array.
  let rowCount: Int?
  /// The array of rows. Nil if there is no array, or if the rows may be in any of several arrays.
  let rows: JSONValue?
  /// The configured location of the rows, or else the location of the largest array.
  let pointer: PagePointer?
  let isEmpty: Bool
  /// A hash for detecting repeated pages. It excludes the data around the rows, such as timestamps and request IDs.
  let hash: UInt64

  /// - Parameters:
  ///   - rows: the location of the rows; if nil, all arrays near the top of the document count as rows.
  ///   - hadRows: whether the previous page had an array, in which case a page without an array is empty.
  init(body: [UInt8], document: JSONValue?, rows: PagePointer?, hadRows: Bool) {
    let arrays = rows == nil ? document.map(Self.arrays) ?? [] : []
    // The values that may hold rows: the one at the configured location, or else every array.
    let candidates: [JSONValue] =
      if let rows { document.flatMap(rows.value).map { [$0] } ?? [] } else { arrays.map(\.value) }
    pointer = rows ?? arrays.max { $0.value.bytes.count < $1.value.bytes.count }?.pointer
    rowCount = candidates.filter { $0.kind == .array }.map(Self.size).max()
    self.rows = rowCount != nil && candidates.count == 1 ? candidates[0] : nil
    if candidates.isEmpty {
      // JSON without an array is empty if rows were expected or if it has no data. Any other body is empty if it is
      // only whitespace.
      isEmpty = document.map { hadRows || rows != nil || Self.hasNoData($0) } ?? body.allSatisfy { $0 <= 0x20 }
      // `TaskKey` serves only as a 64-bit hash function here.
      hash = TaskKey(document?.bytes ?? body[...]).hash
    } else {
      isEmpty = candidates.allSatisfy { Self.size(of: $0) == 0 }
      hash = candidates.reduce(0) { TaskKey.mix($0) ^ TaskKey($1.bytes).hash }
    }
  }

  private static func arrays(in document: JSONValue) -> [(pointer: PagePointer, value: JSONValue)] {
    let arrays = PagePointer.outline(of: document).filter {
      $0.value.kind == .array && metadata.isDisjoint(with: $0.pointer.tokens)
    }
    let others = arrays.filter { $0.pointer.tokens != ["errors"] }
    guard others.isEmpty, !arrays.isEmpty else { return others }
    // `errors` may be the rows of an API that lists errors, unless the document is a GraphQL response envelope.
    return Set(document.fields.keys).isSubset(of: ["errors", "data", "extensions"]) ? [] : arrays
  }

  /// Whether the document is null, or an object with only null members.
  private static func hasNoData(_ document: JSONValue) -> Bool {
    document.isNull || document.members?.allSatisfy(\.value.isNull) == true
  }

  private static func size(of value: JSONValue) -> Int {
    var count = 0
    value.forEachElement { _ in count += 1 }
    value.forEachMember { _, _ in count += 1 }
    return count
  }
}
