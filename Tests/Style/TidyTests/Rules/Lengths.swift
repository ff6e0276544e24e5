/// Style rules that limit the length of files, functions and lines.
enum Lengths {
  static let maxFileLines = 500
  static let maxFunctionLines = 90
  static let maxLineColumns = 120
  private static let keywords: Set = ["func", "init", "deinit", "subscript", "var"]

  static func file(_ file: TreeFile) -> [Violation] {
    guard file.lines.count > maxFileLines else { return [] }
    return [
      file.violation(
        maxFileLines + 1,
        "\(file.lines.count) lines, the limit is \(maxFileLines): find the second idea in it and give that its own file"
      )
    ]
  }

  static func line(_ file: TreeFile) -> [Violation] {
    file.lines.enumerated().compactMap { index, line in
      guard line.utf8.count > maxLineColumns, line.count > maxLineColumns else { return nil }
      return file.violation(
        index + 1, "\(line.count) columns, the limit is \(maxLineColumns): break it where `swift format` would")
    }
  }

  static func function(_ file: TreeFile) -> [Violation] {
    functions(file).compactMap { function in
      guard function.lines > maxFunctionLines else { return nil }
      return file.violation(
        function.line,
        "\(function.name) has \(function.lines) lines, the limit is \(maxFunctionLines): let the parent branch and "
          + "move what the branches do into functions of their own")
    }
  }

  struct Function: Equatable {
    let name: String
    /// The line on which the declaration starts.
    let line: Int
    /// The length of the declaration, in lines.
    let lines: Int
  }

  /// Returns every function, initializer, subscript and computed property that has a body, with its length from its
  /// keyword to its closing brace.
  static func functions(_ file: TreeFile) -> [Function] {
    guard let code = file.swift?.code else { return [] }
    var found: [Function] = []
    var tokens = Tokens(code)
    while let token = tokens.next() {
      guard keywords.contains(token.text), token.before != UInt8(ascii: ".") else { continue }
      var body = tokens
      let name = token.text == "func" || token.text == "var" ? body.next()?.text ?? "" : token.text
      guard body.skipToBody(ofVariable: token.text == "var"), let end = body.skipBraces() else { continue }
      found.append(Function(name: name, line: token.line, lines: end - token.line + 1))
    }
    return found
  }
}

/// A tokenizer that splits code into identifiers and single punctuation characters, with their line numbers.
private struct Tokens {
  struct Token {
    let text: String
    let line: Int
    /// The byte that precedes the token.
    let before: UInt8
  }

  private let bytes: [UInt8]
  private var position = 0
  private var line = 1

  init(_ code: [String]) { bytes = Array(code.joined(separator: "\n").utf8) }

  mutating func next() -> Token? {
    while position < bytes.count, bytes[position] == UInt8(ascii: " ") || bytes[position] == UInt8(ascii: "\n") {
      if bytes[position] == UInt8(ascii: "\n") { line += 1 }
      position += 1
    }
    guard position < bytes.count else { return nil }
    let start = position
    while position < bytes.count, Self.isName(bytes[position]) { position += 1 }
    if position == start { position += 1 }
    let before = start == 0 ? UInt8(ascii: "\n") : bytes[start - 1]
    return Token(text: String(decoding: bytes[start..<position], as: UTF8.self), line: line, before: before)
  }

  /// Advances past the brace that opens the declaration's body. Returns false if there is no body, as for a protocol
  /// requirement or a variable with an initial value or without accessors.
  mutating func skipToBody(ofVariable isVariable: Bool) -> Bool {
    var depth = 0
    var lastLine = line
    while let token = next() {
      if isVariable, depth == 0, token.line != lastLine { return false }
      lastLine = token.line
      switch token.text {
      case "(", "[": depth += 1
      case ")", "]": depth -= 1
      case "{" where depth == 0: return true
      case "}" where depth == 0: return false
      case "=" where depth == 0 && isVariable: return false
      case "func", "var", "let", "subscript", "struct", "class", "enum", "actor", "extension", "typealias":
        if depth == 0 && token.before != UInt8(ascii: ".") { return false }
      default: break
      }
    }
    return false
  }

  /// Advances past the brace that closes the current block, and returns that brace's line.
  mutating func skipBraces() -> Int? {
    var depth = 1
    while let token = next() {
      if token.text == "{" { depth += 1 }
      if token.text == "}" { depth -= 1 }
      if depth == 0 { return token.line }
    }
    return nil
  }

  private static func isName(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "_"), 0x80...0xff:
      true
    default: false
    }
  }
}
