import Clockwork
package import JSON

/// Detects a requested column that no result has. Without this warning, a misspelled name would silently give an empty
/// column.
package struct FieldWatch {
  /// The number of results that must lack a field before the warning is shown early.
  package static let warningThreshold = 100
  private static let maxNames = 20

  private struct Watched {
    let field: ResultField
    /// The number of results that have the field's parent but not the field.
    var lacking = 0
    var isReported = false
  }

  private var watched: [Watched]
  /// The fields that the results have instead, in order of first appearance. They serve as suggestions.
  private var names: [String] = []

  package init(_ columns: [String]) {
    // Standard fields are not watched, because their absence is normal: `error` is missing if no task fails.
    watched = columns.filter { !ResultField.standardNames.contains($0) }.map { Watched(field: ResultField($0)) }
  }

  package var isWatching: Bool { !watched.isEmpty }
  /// Warnings for the fields that are still missing. A field that was reported early but appeared later is not
  /// included.
  var warnings: [String] { watched.filter { $0.lacking > 0 }.map(warning) }

  /// - Returns: the warnings to show now.
  package mutating func observe(_ result: JSONValue) -> [String] {
    guard !watched.isEmpty else { return [] }
    watched.removeAll { $0.field.value(in: result) != nil }
    for index in watched.indices {
      guard let parent = watched[index].field.parent, let value = result[parent], !value.isNull else { continue }
      watched[index].lacking += 1
      if !watched[index].isReported { recordSuggestions(along: watched[index].field, parent, value) }
    }
    return takeWarnings { $0.lacking >= Self.warningThreshold }
  }

  /// - Returns: the warnings that remain to be shown after the last result.
  mutating func end() -> [String] { takeWarnings { $0.lacking > 0 } }

  /// Records the members of the deepest object on the field's path as suggestions.
  private mutating func recordSuggestions(along field: ResultField, _ parent: String, _ value: JSONValue) {
    var parent = parent
    var value = value
    for name in field.path.tokens.dropFirst().dropLast() {
      guard let inner = value[name], inner.kind == .object else { break }
      parent = "\(parent).\(name)"
      value = inner
    }
    value.forEachMember { key, _ in
      let name = "\(parent).\(key.string)"
      if names.count < Self.maxNames, !names.contains(name) { names.append(name) }
    }
  }

  private mutating func takeWarnings(_ isDue: (Watched) -> Bool) -> [String] {
    let due = watched.indices.filter { !watched[$0].isReported && isDue(watched[$0]) }
    for index in due { watched[index].isReported = true }
    return due.map { warning(watched[$0]) }
  }

  private func warning(_ watched: Watched) -> String {
    let name = watched.field.name
    let available = names.filter { $0.hasPrefix((watched.field.parent ?? "") + ".") }
    let hint = NearestName.of(name, among: available).map { "; did you mean \($0)?" } ?? ""
    let list = available.isEmpty ? "" : " Available: \(available.joined(separator: ", "))."
    return
      ("column \(name) is empty so far: none of \(watched.lacking.counted("result")) has it"
      + (hint.isEmpty ? "." : hint) + list).printable
  }
}
