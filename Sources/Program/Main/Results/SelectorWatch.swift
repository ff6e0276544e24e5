import JSON

/// Notices a field of `--extract` whose selector matches on no page.
struct SelectorWatch {
  /// The fields without a match so far, and on how many pages each was looked for.
  private var unmatched: [(name: String, pages: Int)]

  init(_ names: [String]) { unmatched = names.map { ($0, 0) } }

  var isWatching: Bool { !unmatched.isEmpty }
  var warnings: [String] { unmatched.filter { $0.pages > 0 }.map(Self.warning) }
  /// Those that `observe` has not returned.
  var unreported: [String] { unmatched.filter { (1..<FieldWatch.enough).contains($0.pages) }.map(Self.warning) }

  /// - Returns: the warnings that are due now.
  mutating func observe(_ result: JSONValue) -> [String] {
    guard isWatching, let value = result["value"] else { return [] }
    var due: [String] = []
    unmatched = unmatched.compactMap { name, pages in
      guard let field = value[name] else { return (name, pages) }
      guard field.isNull || field.elements?.isEmpty == true else { return nil }
      if pages + 1 == FieldWatch.enough { due.append(Self.warning(name, pages + 1)) }
      return (name, pages + 1)
    }
    return due
  }

  private static func warning(_ name: String, _ pages: Int) -> String {
    "--extract \(Table.printable(name)) matched nothing on \(Quantity.counted(pages, "page")); check its selector "
      + "against the page's source, because scripts do not run"
  }
}
