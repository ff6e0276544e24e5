import Clockwork
package import JSON

/// Notices a field that no result has: a misspelt name would give a column of blanks in silence.
package struct FieldWatch {
  /// So many results that could have had it decide.
  package static let enough = 100
  private static let mostNames = 20

  private struct Watched {
    let field: ResultField
    /// Results that have the field's parent and not the field.
    var lacking = 0
    var isReported = false
  }

  private var watched: [Watched]
  /// What is there instead, in the order of first sight.
  private var names: [String] = []

  package init(_ columns: [String]) {
    // One that every coordinator gives may be missing for good: nothing need fail.
    watched = columns.filter { !ResultField.known.contains($0) }.map { Watched(field: ResultField($0)) }
  }

  package var isWatching: Bool { !watched.isEmpty }
  /// A field that was reported early and appeared later is not among them.
  var warnings: [String] { watched.filter { $0.lacking > 0 }.map(warning) }

  /// - Returns: what is to be told now.
  package mutating func take(_ result: JSONValue) -> [String] {
    guard !watched.isEmpty else { return [] }
    watched.removeAll { $0.field.value(in: result) != nil }
    for place in watched.indices {
      guard let parent = watched[place].field.parent, let value = result[parent], !value.isNull else { continue }
      watched[place].lacking += 1
      if !watched[place].isReported { learn(along: watched[place].field, parent, value) }
    }
    return tell { $0.lacking >= Self.enough }
  }

  /// - Returns: what is left to be told when no more results come.
  mutating func end() -> [String] { tell { $0.lacking > 0 } }

  /// The members of the deepest object on the field's path.
  private mutating func learn(along field: ResultField, _ parent: String, _ value: JSONValue) {
    var (parent, value) = (parent, value)
    for name in field.path.tokens.dropFirst().dropLast() {
      guard let inner = value[name], inner.kind == .object else { break }
      (parent, value) = ("\(parent).\(name)", inner)
    }
    value.forEachMember { key, _ in
      let name = "\(parent).\(key.string)"
      if names.count < Self.mostNames, !names.contains(name) { names.append(name) }
    }
  }

  private mutating func tell(_ isDue: (Watched) -> Bool) -> [String] {
    let due = watched.indices.filter { !watched[$0].isReported && isDue(watched[$0]) }
    for index in due { watched[index].isReported = true }
    return due.map { warning(watched[$0]) }
  }

  private func warning(_ watched: Watched) -> String {
    let name = watched.field.name
    let there = names.filter { $0.hasPrefix((watched.field.parent ?? "") + ".") }
    let hint = NearestName.of(name, among: there).map { "; did you mean \($0)?" } ?? ""
    let list = there.isEmpty ? "" : " Available: \(there.joined(separator: ", "))."
    return
      ("column \(name) is empty so far: none of \(watched.lacking.counted("result")) has it"
      + (hint.isEmpty ? "." : hint) + list).printable
  }
}
