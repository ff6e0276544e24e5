import JSON
import Messages
import Pagination

/// Notices an export that may lack rows although all its requests succeeded.
struct RowDoubts {
  private static let rememberedRows = 1_000_000

  private var seen: Set<UInt64> = []
  private var repeats = 0
  private var pages = 0
  private var signOfMore: String?

  mutating func add(_ rows: JSONValue, at pointer: PagePointer, in document: JSONValue, listing: String?) {
    pages += 1
    guard let listing else {
      if pages == 1 { signOfMore = Paginator.signOfMore(in: document, rows: pointer) }
      return
    }
    let salt = TaskKey(listing.utf8).hash
    rows.forEachElement { row in
      // Rows without an id can be equal by right.
      guard seen.count < Self.rememberedRows, row["id"] != nil else { return }
      if !seen.insert(salt ^ TaskKey(row.bytes).hash).inserted { repeats += 1 }
    }
  }

  var warnings: [String] {
    var warnings: [String] = []
    // An input with several URLs may list the pages itself.
    if pages == 1, let signOfMore { warnings.append("only one page was fetched, but \(signOfMore); see --next") }
    if repeats > 0 {
      warnings.append(
        "\(Quantity.counted(repeats, "row")) came twice, so others may be missing; ask the API for a stable order")
    }
    return warnings.map(Table.printable)
  }
}
