import JSON

/// Chooses a table's columns if the user has named none, from a sample of the first results. The table gets the
/// standard fields, and a column for each member of the results' `value`. Columns with long content, such as pages and
/// lists, come last.
struct ColumnSample {
  /// With more members than this, the whole `value` goes into one column.
  static let maxMembers = 100

  /// The column names for the members of `value`, in order of first appearance.
  private(set) var members: [String] = []
  /// The keys of those members, without the `value.` prefix.
  private var knownKeys: Set<String> = []
  private var longColumns: Set<String> = []
  /// Whether any `value` is neither an object nor null, and so cannot be split into columns.
  private var hasPlainValues = false
  /// Whether a member's name contains a dot. The column of a member `a.b` also matches a member `a`, which is then only
  /// partly written.
  private var hasDottedMember = false
  private var hasHTTPError = false
  private var hasStart = false
  private var hasLateness = false
  /// The members of `meta`, which are the input's columns, in order of first appearance.
  private(set) var input: [String] = []
  private var inputKeys: Set<String> = []

  mutating func add(_ result: JSONValue) {
    result["value"]?.forEachMember { key, value in
      let name = Self.name(key)
      if members.count <= Self.maxMembers, knownKeys.insert(key.string).inserted {
        members.append(name)
        hasDottedMember = hasDottedMember || key.string.contains(".")
      }
      if Self.isLong(value) { longColumns.insert(name) }
    }
    if let value = result["value"], value.kind != .object, !value.isNull { hasPlainValues = true }
    if result["error"]?["http"] != nil { hasHTTPError = true }
    if result["started_at"] != nil { hasStart = true }
    if result["late_ms"] != nil { hasLateness = true }
    result["meta"]?.forEachMember { key, _ in if inputKeys.insert(key.string).inserted { input.append(key.string) } }
  }

  /// The members of this result's `meta` that the sample did not have.
  func missingInput(in result: JSONValue) -> [String] {
    (result["meta"]?.members ?? []).map(\.key.string).filter { !inputKeys.contains($0) }
  }

  /// Whether each member of the values has its own column.
  var isSpread: Bool { !hasPlainValues && !members.isEmpty && members.count <= Self.maxMembers }

  var columns: ResultColumns {
    var names = ["id", "index", "status"] + (isSpread ? members.filter { !longColumns.contains($0) } : ["value"])
    names += ["error.code", "error.message"] + (hasHTTPError ? ["error.http.url", "error.http.status"] : [])
    names += ["node", "attempts"] + (hasStart ? ["started_at"] : [])
    names += ["duration_ms"] + (hasLateness ? ["late_ms"] : [])
    return ResultColumns(names + (isSpread ? members.filter(longColumns.contains) : []))
  }

  /// The members of a later result's `value` that have no column.
  ///
  /// - Parameter isCovered: whether `ResultColumns.appendRow` found a column for every member, which saves a second
  ///   pass over the result.
  func missing(in result: JSONValue, isCovered: Bool) -> [String] {
    guard isSpread, !isCovered || hasDottedMember, let value = result["value"] else { return [] }
    if value.kind != .object { return value.isNull ? [] : ["value"] }
    var names: [String] = []
    value.forEachMember { key, _ in if !knownKeys.contains(key.string) { names.append(Self.name(key)) } }
    return names
  }

  private static func name(_ key: JSONKey) -> String { "value.\(key.string)" }

  /// Whether the value is an object, an array, or text that has several lines or is too long for a cell on a screen.
  private static func isLong(_ value: JSONValue) -> Bool {
    switch value.kind {
    case .object, .array: true
    case .string: value.bytes.count > 200 || value.string?.unicodeScalars.contains("\n") == true
    case .number, .bool, .null: false
    }
  }
}
