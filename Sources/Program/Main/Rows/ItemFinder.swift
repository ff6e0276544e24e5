import Fetch
import JSON
import Messages

/// The rows of `--each`. A page has no row of its own, so this reports what such a row would have shown.
struct ItemFinder: RowFinder {
  private static let rememberedPages = 1_000_000

  /// Pages of one kind, and the first of them.
  private struct Tally {
    var count = 0
    var example = ""

    mutating func add(_ name: String) {
      if count == 0 { example = String(name.prefix(500)) }
      count += 1
    }
  }

  /// The URLs of `run` are the user's choice, but a crawl may find one list under several.
  private let isCrawl: Bool
  private var seen: Set<UInt64> = []
  private var repeated = Tally()
  private var dead = Tally()
  private(set) var hasMismatch = false

  init(isCrawl: Bool) { self.isCrawl = isCrawl }

  /// The column for the page's URL, next to fields with these names.
  static func urlColumn(besides names: [String]) -> String {
    sequence(first: "url") { "page_" + $0 }.first { !names.contains($0) } ?? "url"
  }

  mutating func rows(in value: JSONValue, members: [String: JSONValue], of name: String) -> JSONValue? {
    guard let items = members[ItemSelectors.field], items.kind == .array else { return nil }
    var count = 0
    items.forEachElement { _ in count += 1 }
    hasMismatch = hasMismatch || count == 0
    guard isCrawl else { return items }
    if members["status"]?.int ?? 0 >= 400 { dead.add(name) }
    // Single items can be equal by right.
    if count > 1, seen.count < Self.rememberedPages, !seen.insert(TaskKey(items.bytes).hash).inserted {
      repeated.add(name)
    }
    return items
  }

  func shared(by rows: JSONValue, members: [String: JSONValue]) -> JSONValue {
    let names = rows.at(JSONPointer(tokens: ["0"]))?.members?.map(\.key.string) ?? []
    return .object { $0.member(Self.urlColumn(besides: names), members["url"] ?? .null) }
  }

  var warnings: [String] {
    [
      (dead, "could not be found, so rows may be missing"),
      (repeated, "had the same items as an earlier one, so rows are repeated; --exclude can skip such pages"),
    ].filter { $0.0.count > 0 }.map { tally, finding in
      Table.printable("\(Quantity.counted(tally.count, "page")), such as \(tally.example), \(finding)")
    }
  }
}
