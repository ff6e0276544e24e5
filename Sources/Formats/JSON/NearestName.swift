/// Spelling suggestions for "did you mean" hints in error messages.
package enum NearestName {
  /// Returns the entry of `names` that `name` is probably a misspelling or a prefix of. Returns nil if no entry is
  /// close, because a wrong hint is worse than no hint.
  package static func of(_ name: String, among names: [String]) -> String? {
    let bytes = Array(name.utf8.prefix(40))
    let nearest = names.map { ($0, distance(bytes, Array($0.utf8))) }.min { $0.1 < $1.1 }
    if let (found, distance) = nearest, distance <= max(1, bytes.count / 3) { return found }
    // Fall back to a prefix match, so that `timeout` suggests `timeout_s` and `max_body` suggests `max_body_bytes`.
    return bytes.count > 2 ? names.first { $0.hasPrefix(name) } : nil
  }

  /// Returns the edit distance (optimal string alignment): each substitution, insertion, deletion or transposition of
  /// adjacent elements counts as one.
  package static func distance<Element: Equatable>(_ left: [Element], _ right: [Element]) -> Int {
    // Only the last two rows of the distance matrix are kept.
    var secondLastRow: [Int] = []
    var lastRow = Array(0...right.count)
    for (row, element) in left.enumerated() {
      var currentRow = [row + 1]
      for (column, other) in right.enumerated() {
        var cost = min(lastRow[column] + (element == other ? 0 : 1), lastRow[column + 1] + 1, currentRow[column] + 1)
        if row > 0, column > 0, element == right[column - 1], left[row - 1] == other {
          cost = min(cost, secondLastRow[column - 1] + 1)
        }
        currentRow.append(cost)
      }
      secondLastRow = lastRow
      lastRow = currentRow
    }
    return lastRow[right.count]
  }
}
