import JSON
import Messages

/// A page's rows, as far as they decide where pagination ends.
struct PageContent {
  /// Arrays under these names describe the page, and differ even between empty ones.
  private static let metadata: Set = ["links", "_links", "meta", "metadata", "paging", "pagination"]

  /// Nil if the page has no array.
  let rowCount: Int?
  /// Nil if the rows may be in any of several arrays.
  let rows: JSONValue?
  /// Where the rows are, or else the largest array.
  let pointer: PagePointer?
  let isEmpty: Bool
  /// Leaves out what surrounds the rows, such as timestamps and request ids.
  let hash: UInt64

  /// - Parameters:
  ///   - rows: nil takes all arrays near the top of the document.
  ///   - hadRows: the previous page had an array, so that a page without one is empty.
  init(body: [UInt8], document: JSONValue?, rows: PagePointer?, hadRows: Bool) {
    let arrays = rows == nil ? document.map(Self.arrays) ?? [] : []
    let parts: [JSONValue] =
      if let rows { document.flatMap(rows.value).map { [$0] } ?? [] } else { arrays.map(\.value) }
    pointer = rows ?? arrays.max { $0.value.bytes.count < $1.value.bytes.count }?.pointer
    rowCount = parts.filter { $0.kind == .array }.map(Self.size).max()
    self.rows = rowCount != nil && parts.count == 1 ? parts[0] : nil
    if parts.isEmpty {
      isEmpty = document.map { hadRows || rows != nil || Self.isVacant($0) } ?? body.allSatisfy { $0 <= 0x20 }
      hash = TaskKey(document?.bytes ?? body[...]).hash
    } else {
      isEmpty = parts.allSatisfy { Self.size(of: $0) == 0 }
      hash = parts.reduce(0) { TaskKey.mix($0) ^ TaskKey($1.bytes).hash }
    }
  }

  private static func arrays(in document: JSONValue) -> [(pointer: PagePointer, value: JSONValue)] {
    let arrays = PagePointer.outline(of: document).filter {
      $0.value.kind == .array && metadata.isDisjoint(with: $0.pointer.tokens)
    }
    let others = arrays.filter { $0.pointer.tokens != ["errors"] }
    guard others.isEmpty, !arrays.isEmpty else { return others }
    // An API may list errors, but not in GraphQL's envelope.
    return Set(document.fields.keys).isSubset(of: ["errors", "data", "extensions"]) ? [] : arrays
  }

  private static func isVacant(_ document: JSONValue) -> Bool {
    document.isNull || document.members?.allSatisfy(\.value.isNull) == true
  }

  private static func size(of value: JSONValue) -> Int {
    var count = 0
    value.forEachElement { _ in count += 1 }
    value.forEachMember { _, _ in count += 1 }
    return count
  }
}
