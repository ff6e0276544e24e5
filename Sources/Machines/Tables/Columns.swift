import JSON
import Substitution

/// The column headings of an input table. Resolves a template's placeholder (a `RowPlaceholder`), such as `{{name}}` or
/// `{{3}}`, to a column.
struct Columns: Sendable {
  /// The headings with normalized whitespace. A column without a heading has an empty string.
  let headings: [String]
  /// Whether the table has a header row.
  let hasHeaderRow: Bool

  /// - Returns: the zero-based index of the column that the placeholder refers to.
  func index(of placeholder: RowPlaceholder) throws(TableError) -> Int {
    let indexesByName =
      hasHeaderRow ? headings.indices.filter { headings[$0] == placeholder.column && !placeholder.column.isEmpty } : []
    let indexByNumber = placeholder.number.flatMap { $0 <= headings.count ? $0 - 1 : nil }
    if let indexByNumber, let other = indexesByName.first(where: { $0 != indexByNumber }) {
      throw TableError(
        .usage,
        "{{\(placeholder.column)}} may mean column \(indexByNumber + 1), or column \(other + 1), whose heading is "
          + "'\(placeholder.column)': refer to the latter as {{\(other + 1)}}, or change the heading")
    }
    if let indexByNumber { return indexByNumber }
    guard let first = indexesByName.first ?? Heading.onlyMatch(of: placeholder.column, in: headings) else {
      throw missing(placeholder)
    }
    if indexesByName.count > 1 {
      let all = indexesByName.map { "\($0 + 1)" }.joined(separator: ", ")
      throw TableError(
        .usage,
        "columns \(all) are all called '\(placeholder.column)': select one by its position, such as {{\(first + 1)}}")
    }
    return first
  }

  /// Whether the placeholder is a valid column number or exactly matches a heading.
  func has(_ placeholder: RowPlaceholder) -> Bool {
    placeholder.number.map { $0 <= headings.count } ?? false || hasHeaderRow && headings.contains(placeholder.column)
  }

  /// A distinct name for each of the first columns: its heading, or its number if it has none. A name that is taken
  /// gets a suffix, as in `name_2`.
  func uniqueNames(count: Int) -> [String] {
    let allHeadings = Set(headings)
    var used: Set<String> = []
    return (0..<count).map { index in
      let heading = index < headings.count ? headings[index] : ""
      let base = heading.isEmpty ? "\(index + 1)" : heading
      var name = base
      var suffix = 1
      // A name is taken if an earlier column has it. A generated name must also avoid the headings of later columns.
      while used.contains(name) || name != heading && allHeadings.contains(name) {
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

  private func missing(_ placeholder: RowPlaceholder) -> TableError {
    if let number = placeholder.number {
      return TableError(.usage, "{{\(number)}} names no column: the table has \(headings.count)")
    }
    guard hasHeaderRow else {
      return TableError(
        .usage,
        "{{\(placeholder.column)}} names no column: the table has no headings. Its columns are {{1}} to "
          + "{{\(headings.count)}}")
    }
    return Self.missing(placeholder, among: headings.filter { !$0.isEmpty }, of: "the table")
  }

  /// Returns the error for a placeholder that matches none of `names`, with a suggestion. `subject` is where the column
  /// was sought, such as "the table".
  static func missing(_ placeholder: RowPlaceholder, among names: [String], of subject: String) -> TableError {
    let nameWithoutFunctions = placeholder.column.split(separator: "|").first.map { Heading.normalized($0.utf8) }
    if let function = placeholder.unknownFunction, let nameWithoutFunctions, names.contains(nameWithoutFunctions) {
      return TableError(
        .usage,
        "{{\(placeholder.column)}}: there is no function '\(function)'; did you mean "
          + "\(TextFunction.nearest(to: function))?")
    }
    let nearest =
      names.first { $0.lowercased() == placeholder.column.lowercased() }
      ?? NearestName.of(placeholder.column, among: names)
    let hint = nearest.map { "; did you mean {{\($0)}}?" } ?? "."
    let shown = names.prefix(12).joined(separator: ", ")
    let more = names.count > 12 ? " and \(names.count - 12) more" : ""
    return TableError(.usage, "\(subject) has no column '\(placeholder.column)'\(hint) It has \(shown)\(more)")
  }
}
