import JSON
import Messages

/// A page's rows, as far as they decide where pagination ends.
struct PageContent {
  /// Arrays under these names describe the page, and differ even between empty ones.
  private static let metadata: Set = ["links", "_links", "meta", "metadata", "paging", "pagination"]

  /// Nil if the page has no array.
  let rowCount: Int?
  let isEmpty: Bool
  /// Leaves out what surrounds the rows, such as timestamps and request ids.
  let hash: UInt64

  /// - Parameters:
  ///   - rows: nil takes all arrays near the top of the document.
  ///   - hadRows: the previous page had an array, so that a page without one is empty.
  init(body: [UInt8], document: JSONValue?, rows: PagePointer?, hadRows: Bool) {
    let parts: [JSONValue] =
      if let rows { document.flatMap(rows.value).map { [$0] } ?? [] } else { document.map(Self.arrays) ?? [] }
    rowCount = parts.filter { $0.kind == .array }.map(Self.size).max()
    if parts.isEmpty {
      isEmpty = document.map { hadRows || rows != nil || Self.isVacant($0) } ?? body.allSatisfy { $0 <= 0x20 }
      hash = TaskKey(document?.bytes ?? body[...]).hash
    } else {
      isEmpty = parts.allSatisfy { Self.size(of: $0) == 0 }
      hash = parts.reduce(0) { TaskKey.mix($0) ^ TaskKey($1.bytes).hash }
    }
  }

  private static func arrays(in document: JSONValue) -> [JSONValue] {
    PagePointer.outline(of: document).filter { $0.value.kind == .array && metadata.isDisjoint(with: $0.pointer.tokens) }
      .map(\.value)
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
