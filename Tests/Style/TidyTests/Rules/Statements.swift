/// A style rule that allows only one assignment per statement, so that a reader need not pair two lists by counting.
enum Statements {
  /// Reports assignments and declarations such as `(a, b) = (x, y)`. Destructuring a function's result is allowed, and
  /// so is a swap, in which a value reads a variable that is assigned earlier in the list.
  static func packedAssignment(_ file: TreeFile) -> [Violation] {
    guard file.path.hasPrefix("Sources/") || file.path.hasPrefix("Tests/"), let code = file.swift?.code else {
      return []
    }
    return code.indices.compactMap { index in
      guard code[index].mentions(") =") else { return nil }
      // The list of values may continue on the following lines.
      let text = code[index...].prefix(8).joined(separator: "\n")
      let operators = text.ranges(of: ") =").prefix(code[index].ranges(of: ") =").count)
      guard operators.contains(where: { isPacked(left: text[...$0.lowerBound], right: text[$0.upperBound...]) }) else {
        return nil
      }
      return file.violation(index + 1, "several assignments in one statement: write each on its own line")
    }
  }

  /// Whether the code before and after one `=` forms a tuple assignment that the rule forbids.
  private static func isPacked(left: Substring, right: Substring) -> Bool {
    guard var targets = Tuple(endOf: left), let values = Tuple(startOf: right.drop(while: \.isWhitespace)) else {
      return false
    }
    // In `let (a, b): (A, B) = ...`, the last tuple is the type.
    if targets.outside.hasSuffix("): "), let names = Tuple(endOf: targets.outside.dropLast(2)),
      ["let ", "var "].contains(where: names.outside.hasSuffix)
    {
      targets = names
    }
    let isPattern = ["case ", "case let "].contains(where: targets.outside.hasSuffix)
    let isType = targets.outside.firstMatch(of: /\b(let|var|typealias) \w+: $/) != nil
    let endsStatement = values.outside.first { $0 != " " }.map { $0 == "\n" || $0 == "}" } ?? true
    guard !isPattern, !isType, endsStatement, targets.elements.count > 1,
      targets.elements.count == values.elements.count
    else { return false }
    return !targets.elements.enumerated().contains { index, target in
      values.elements[(index + 1)...].contains { !Calls.occurrences(of: target, in: $0).isEmpty }
    }
  }
}

/// A parenthesized list at one end of a piece of code.
private struct Tuple {
  let elements: [String]
  /// The code before or after the list.
  let outside: Substring

  init?(startOf text: Substring) {
    guard text.first == "(", let (elements, length) = Self.split(text, opening: "([{", closing: ")]}") else {
      return nil
    }
    self.elements = elements
    outside = text.dropFirst(length)
  }

  init?(endOf text: Substring) {
    guard text.last == ")", let (elements, length) = Self.split(text.reversed(), opening: ")]}", closing: "([{") else {
      return nil
    }
    self.elements = elements.reversed().map { String($0.reversed()) }
    outside = text.dropLast(length)
  }

  /// Splits at the commas up to the bracket that closes the first character, and counts the characters read.
  private static func split(
    _ text: some Sequence<Character>, opening: String, closing: String
  ) -> (elements: [String], length: Int)? {
    var elements = [""]
    var depth = 0
    for (offset, character) in text.enumerated() {
      if opening.contains(character) { depth += 1 }
      if closing.contains(character) { depth -= 1 }
      if depth == 0 {
        return (elements.map { $0.split(whereSeparator: \.isWhitespace).joined(separator: " ") }, offset + 1)
      }
      if depth == 1, character == "," {
        elements.append("")
      } else if offset > 0 {
        elements[elements.count - 1].append(character)
      }
    }
    return nil
  }
}
