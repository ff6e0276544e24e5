import Digests
internal import HTML

/// What a place may do to its value before that is filled in: `{{name|trim|url}}`.
package enum TextFunction: String, CaseIterable, Sendable {
  /// Percent-encodes all but letters, digits, `-`, `.`, `_` and `~`, so that it fits anywhere in a URL.
  case url
  /// Reads the entities of HTML, once.
  case unescape
  /// Of the value's bytes.
  case base64
  /// Takes blanks away at both ends, those that only look like a space too.
  case trim
  /// Makes a number of the text that a page shows: see `ShownNumber`.
  case number
  /// Puts the text into a URL unchanged and unchecked: see `URLSlot`.
  case raw

  /// Each may make its text longer: a chain that never ends would make it endless.
  package static let most = 8

  /// Why a text has no such form, as a sentence that names the text.
  package struct Failure: Error { package let cause: String }

  /// The text after it. That of `number` is a JSON number.
  package func applied(to text: [UInt8]) throws(Failure) -> [UInt8] {
    switch self {
    case .url: PercentCode.encoded(text)
    case .unescape: CharacterReferences.decoded(text)
    case .base64: Array(Base64.encode(text).utf8)
    case .raw: text
    case .trim: Self.trimmed(text)
    case .number: try ShownNumber.json(of: text)
    }
  }

  private static func trimmed(_ text: [UInt8]) -> [UInt8] {
    func isBlank(_ scalar: Unicode.Scalar) -> Bool { scalar.properties.isWhitespace || scalar == "\u{feff}" }
    var scalars = String(decoding: text, as: UTF8.self).unicodeScalars.drop(while: isBlank)
    while let last = scalars.last, isBlank(last) { scalars.removeLast() }
    return Array(String(scalars).utf8)
  }
}

// MARK: Names

extension TextFunction {
  /// What somebody meant who wrote this.
  package static func nearest(to name: String) -> TextFunction {
    func unlikeness(_ function: TextFunction) -> Int {
      100 * function.distance(to: name) / max(function.rawValue.utf8.count, name.utf8.count)
    }
    return allCases.min { unlikeness($0) < unlikeness($1) } ?? .url
  }

  /// Whether this must be one of them, misspelt or by the name that it has elsewhere (`urlencode`).
  static func isMeant(by name: String) -> Bool {
    // Too many words, such as `row`, are one letter away from `raw`.
    let function = nearest(to: name)
    return function != .raw && function.distance(to: name) <= (name.utf8.count < 5 ? 1 : 2)
  }

  /// How many letters were left out, added, changed, or swapped with the next one; 1 for a name that goes on.
  private func distance(to name: String) -> Int {
    let (own, other) = (Array(rawValue.utf8), name.utf8.prefix(32).map { $0 | 0x20 })
    if other.count > own.count, other.starts(with: own) { return 1 }
    var rows = [Array(0...other.count)]
    for (place, letter) in own.enumerated() {
      var row = [place + 1]
      for (column, found) in other.enumerated() {
        var steps = min(rows[place][column] + (letter == found ? 0 : 1), rows[place][column + 1] + 1, row[column] + 1)
        if place > 0, column > 0, letter == other[column - 1], own[place - 1] == found {
          steps = min(steps, rows[place - 1][column - 1] + 1)
        }
        row.append(steps)
      }
      rows.append(row)
    }
    return rows[own.count][other.count]
  }
}

extension TextFunction {
  /// Whether a placeholder in the text seems to apply it. The text is not parsed.
  package func isUsed(in text: ArraySlice<UInt8>) -> Bool {
    var rest = text
    while let bar = rest.firstIndex(of: UInt8(ascii: "|")) {
      rest = rest[(bar + 1)...].drop { $0 == 0x20 }
      guard rest.starts(with: rawValue.utf8), let next = rest.dropFirst(rawValue.utf8.count).first else { continue }
      if " |}".utf8.contains(next) { return true }
    }
    return false
  }
}
