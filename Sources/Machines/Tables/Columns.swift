import JSON
import Substitution

/// The column headings of an input table. Resolves a template's placeholder (a `Place`), such as `{{name}}` or `{{3}}`,
/// to a column.
struct Columns: Sendable {
  /// The headings with normalized whitespace. A column without a heading has an empty string.
  let headings: [String]
  /// Whether the table has a header row.
  let areNamed: Bool

  /// - Returns: the zero-based index of the column that the placeholder refers to.
  func index(of place: Place) throws(TableError) -> Int {
    let named = areNamed ? headings.indices.filter { headings[$0] == place.column && !place.column.isEmpty } : []
    let counted = place.number.flatMap { $0 <= headings.count ? $0 - 1 : nil }
    if let counted, let other = named.first(where: { $0 != counted }) {
      throw TableError(
        .usage,
        "{{\(place.column)}} may mean column \(counted + 1), or column \(other + 1), whose heading is "
          + "'\(place.column)': refer to the latter as {{\(other + 1)}}, or change the heading")
    }
    if let counted { return counted }
    guard let first = named.first ?? Heading.onlyMatch(of: place.column, in: headings) else { throw missing(place) }
    if named.count > 1 {
      let all = named.map { "\($0 + 1)" }.joined(separator: ", ")
      throw TableError(
        .usage, "columns \(all) are all called '\(place.column)': select one by its position, such as {{\(first + 1)}}")
    }
    return first
  }

  func has(_ place: Place) -> Bool {
    place.number.map { $0 <= headings.count } ?? false || areNamed && headings.contains(place.column)
  }

  /// A distinct name for each of the first columns: its heading, or its number if it has none. A name that is taken
  /// gets a suffix, as in `name_2`.
  func uniqueNames(count: Int) -> [String] {
    let written = Set(headings)
    var used: Set<String> = []
    return (0..<count).map { index in
      let heading = index < headings.count ? headings[index] : ""
      let base = heading.isEmpty ? "\(index + 1)" : heading
      var (name, suffix) = (base, 1)
      while used.contains(name) || name != heading && written.contains(name) {
        suffix += 1
        name = "\(base)_\(suffix)"
      }
      used.insert(name)
      return name
    }
  }

  /// Whether a heading indicates that its column holds the URLs.
  static func namesURL(_ heading: String) -> Bool { ["url", "link", "href"].contains(heading.lowercased()) }

  /// Throws if two columns have the same heading, because the members of a JSON object need distinct names.
  func checkNames() throws(TableError) {
    for (number, heading) in headings.enumerated() where !heading.isEmpty {
      guard let first = headings.firstIndex(of: heading), first < number else { continue }
      throw TableError(
        .content, "columns \(first + 1) and \(number + 1) are both called '\(heading)': change one of the headings")
    }
  }

  private func missing(_ place: Place) -> TableError {
    if let number = place.number {
      return TableError(.usage, "{{\(number)}} names no column: the table has \(headings.count)")
    }
    guard areNamed else {
      return TableError(
        .usage,
        "{{\(place.column)}} names no column: the table has no headings. Its columns are {{1}} to "
          + "{{\(headings.count)}}")
    }
    return Self.missing(place, among: headings.filter { !$0.isEmpty }, of: "the table")
  }

  static func missing(_ place: Place, among names: [String], of what: String) -> TableError {
    let bare = place.column.split(separator: "|").first.map { Heading.normal($0.utf8) }
    if let function = place.unknownFunction, let bare, names.contains(bare) {
      return TableError(
        .usage,
        "{{\(place.column)}}: there is no function '\(function)'; did you mean "
          + "\(TextFunction.nearest(to: function))?")
    }
    let nearest =
      names.first { $0.lowercased() == place.column.lowercased() } ?? NearestName.of(place.column, among: names)
    let hint = nearest.map { "; did you mean {{\($0)}}?" } ?? "."
    let shown = names.prefix(12).joined(separator: ", ")
    let more = names.count > 12 ? " and \(names.count - 12) more" : ""
    return TableError(.usage, "\(what) has no column '\(place.column)'\(hint) It has \(shown)\(more)")
  }
}
