import Fetch
import JSON

/// Picks the members of a result's value that the user asked for, such as those of `--extract` and `--save`.
struct ResultFields {
  private let expected: [String]
  private let omitted: Set<String>

  /// - Parameter reserved: the names of built-in members that the job's flags add to each value. They are left out.
  init(expected: [String], reserved: [String]) {
    self.expected = expected
    omitted = Set(FieldSelectors.reservedNames + reserved)
  }

  /// Writes the selected members. A failure or a redirect gets null for each expected field, so that all results have
  /// the same fields.
  func write(of value: JSONValue?, into fields: inout JSONWriter) {
    var missing = expected
    value?.forEachMember { key, member in
      guard case let name = key.string, !omitted.contains(name) else { return }
      missing.removeAll { $0 == name }
      fields.member(name, member)
    }
    for name in missing { fields.member(name, JSONValue.null) }
  }
}
