import JSON

/// Finds the columns of a table for which nobody has named any: what every result has, and a column for each member of
/// the values of the first results. Those that hold pages and lists stand behind all others, out of the eye's way.
struct ColumnSample {
  /// More columns than this are no table: then the values stand whole in one.
  static let mostMembers = 100

  /// In the order of first sight.
  private(set) var members: [String] = []
  /// The members' own names.
  private var isKnown: Set<String> = []
  private var isLong: Set<String> = []
  private var hasPlainValues = false
  /// The column of a member `a.b` also matches a member `a`, which is then only partly written.
  private var hasDottedMember = false
  private var hasTarget = false
  private var hasStart = false
  private var hasLateness = false
  /// The members of `meta`, in the order of first sight.
  private(set) var input: [String] = []
  private var isInput: Set<String> = []

  mutating func take(_ result: JSONValue) {
    result["value"]?.forEachMember { key, value in
      let name = Self.name(key)
      if members.count <= Self.mostMembers, isKnown.insert(key.string).inserted {
        members.append(name)
        hasDottedMember = hasDottedMember || key.string.contains(".")
      }
      if Self.isLong(value) { isLong.insert(name) }
    }
    if let value = result["value"], value.kind != .object, !value.isNull { hasPlainValues = true }
    if result["error"]?["http"] != nil { hasTarget = true }
    if result["started_at"] != nil { hasStart = true }
    if result["late_ms"] != nil { hasLateness = true }
    result["meta"]?.forEachMember { key, _ in if isInput.insert(key.string).inserted { input.append(key.string) } }
  }

  /// The members of `meta` that only a later result has.
  func missingInput(in result: JSONValue) -> [String] {
    (result["meta"]?.members ?? []).map(\.key.string).filter { !isInput.contains($0) }
  }

  /// Whether each member of the values has its own column.
  var isSpread: Bool { !hasPlainValues && !members.isEmpty && members.count <= Self.mostMembers }

  var columns: ResultColumns {
    var names = ["id", "index", "status"] + (isSpread ? members.filter { !isLong.contains($0) } : ["value"])
    names += ["error.code", "error.message"] + (hasTarget ? ["error.http.url", "error.http.status"] : [])
    names += ["node", "attempts"] + (hasStart ? ["started_at"] : [])
    names += ["duration_ms"] + (hasLateness ? ["late_ms"] : [])
    return ResultColumns(names + (isSpread ? members.filter(isLong.contains) : []))
  }

  /// What of a later result has no column.
  ///
  /// - Parameter isCovered: as `ResultColumns.appendRow` has returned it, which saves a second pass.
  func missing(in result: JSONValue, isCovered: Bool) -> [String] {
    guard isSpread, !isCovered || hasDottedMember, let value = result["value"] else { return [] }
    if value.kind != .object { return value.isNull ? [] : ["value"] }
    var names: [String] = []
    value.forEachMember { key, _ in if !isKnown.contains(key.string) { names.append(Self.name(key)) } }
    return names
  }

  private static func name(_ key: JSONKey) -> String { "value.\(key.string)" }

  /// Text of several lines or more than fits a cell on a screen; objects and lists.
  private static func isLong(_ value: JSONValue) -> Bool {
    switch value.kind {
    case .object, .array: true
    case .string: value.bytes.count > 200 || value.string?.unicodeScalars.contains("\n") == true
    case .number, .bool, .null: false
    }
  }
}
