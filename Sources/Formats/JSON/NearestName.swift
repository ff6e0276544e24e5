/// What a misspelt name was meant to be.
package enum NearestName {
  /// Nil where none is near: a wrong hint is worse than none.
  package static func of(_ name: String, among names: [String]) -> String? {
    let letters = Array(name.utf8.prefix(40))
    let near = names.map { ($0, distance(letters, Array($0.utf8))) }.min { $0.1 < $1.1 }
    if let (found, distance) = near, distance <= max(1, letters.count / 3) { return found }
    // `timeout` for `timeout_s`, `max_body` for `max_body_bytes`.
    return letters.count > 2 ? names.first { $0.hasPrefix(name) } : nil
  }

  /// Letters that are wrong, missing or too many; two that changed places count once.
  private static func distance(_ left: [UInt8], _ right: [UInt8]) -> Int {
    var before: [Int] = []
    var last = Array(0...right.count)
    for (row, letter) in left.enumerated() {
      var next = [row + 1]
      for (column, other) in right.enumerated() {
        var least = min(last[column] + (letter == other ? 0 : 1), last[column + 1] + 1, next[column] + 1)
        if row > 0, column > 0, letter == right[column - 1], left[row - 1] == other {
          least = min(least, before[column - 1] + 1)
        }
        next.append(least)
      }
      (before, last) = (last, next)
    }
    return last[right.count]
  }
}
