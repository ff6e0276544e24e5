/// A Swift file split into two views: its code (without comments and the contents of string literals) and its comments.
/// Each view replaces the omitted bytes with spaces, so lines and columns match the original file.
struct SourceText {
  let code: [String]
  let comments: [String]

  init(_ text: String) {
    var scan = Scan(bytes: Array(text.utf8))
    scan.code(untilParenthesis: false)
    code = String.lines(of: scan.codeBytes)
    comments = String.lines(of: scan.commentBytes)
  }
}

/// A single-pass scanner over a file's bytes. It handles nested block comments, raw and multi-line strings,
/// interpolations (which count as code) and regex literals. An unterminated string ends at the end of its line, so that
/// one mistake does not hide the remainder of the file.
private struct Scan {
  let bytes: [UInt8]
  var position = 0
  var codeBytes: [UInt8]
  var commentBytes: [UInt8]

  init(bytes: [UInt8]) {
    self.bytes = bytes
    let blank = bytes.map { $0 == UInt8(ascii: "\n") ? $0 : UInt8(ascii: " ") }
    codeBytes = blank
    commentBytes = blank
  }

  func at(_ offset: Int) -> UInt8 { position + offset < bytes.count ? bytes[position + offset] : 0 }

  mutating func copyAsCode(_ count: Int = 1) {
    for index in position..<min(position + count, bytes.count) { codeBytes[index] = bytes[index] }
    position += count
  }

  mutating func code(untilParenthesis: Bool) {
    var depth = 0
    while position < bytes.count {
      switch at(0) {
      case UInt8(ascii: "/") where at(1) == UInt8(ascii: "/"): lineComment()
      case UInt8(ascii: "/") where at(1) == UInt8(ascii: "*"): blockComment()
      case UInt8(ascii: "/") where startsRegex(): regex()
      case UInt8(ascii: "\""): string(hashes: 0)
      case UInt8(ascii: "#"):
        let hashes = hashCount(from: 0)
        if at(hashes) == UInt8(ascii: "\"") { string(hashes: hashes) } else { copyAsCode() }
      case UInt8(ascii: "("):
        depth += 1
        copyAsCode()
      case UInt8(ascii: ")"):
        copyAsCode()
        if untilParenthesis && depth == 0 { return }
        depth -= 1
      default: copyAsCode()
      }
    }
  }

  private mutating func lineComment() {
    while position < bytes.count, at(0) != UInt8(ascii: "\n") {
      commentBytes[position] = bytes[position]
      position += 1
    }
  }

  private mutating func blockComment() {
    var depth = 0
    repeat {
      let step = at(0) == UInt8(ascii: "/") && at(1) == UInt8(ascii: "*") ? 1 : 0
      let back = at(0) == UInt8(ascii: "*") && at(1) == UInt8(ascii: "/") ? 1 : 0
      depth += step - back
      let width = step + back > 0 ? 2 : 1
      for index in position..<min(position + width, bytes.count) { commentBytes[index] = bytes[index] }
      position += width
    } while depth > 0 && position < bytes.count
  }

  private func hashCount(from offset: Int) -> Int {
    var count = 0
    while at(offset + count) == UInt8(ascii: "#") { count += 1 }
    return count
  }

  private mutating func string(hashes: Int) {
    let quote = UInt8(ascii: "\"")
    copyAsCode(hashes)
    let width = at(1) == quote && at(2) == quote ? 3 : 1
    copyAsCode(width)
    while position < bytes.count {
      if at(0) == UInt8(ascii: "\n"), width == 1 { return }
      if at(0) == UInt8(ascii: "\\"), hashCount(from: 1) >= hashes {
        position += 1 + hashes
        guard at(0) == UInt8(ascii: "(") else {
          position += 1
          continue
        }
        copyAsCode()
        code(untilParenthesis: true)
      } else if at(0) == quote, width == 1 || (at(1) == quote && at(2) == quote),
        hashCount(from: width) >= hashes
      {
        return copyAsCode(width + hashes)
      } else {
        position += 1
      }
    }
  }

  /// A slash starts a regex literal if an operand is expected and no whitespace follows. Any other slash is a division.
  private func startsRegex() -> Bool {
    guard at(1) != UInt8(ascii: " "), at(1) != UInt8(ascii: "\n") else { return false }
    var before = position - 1
    while before >= 0, bytes[before] == UInt8(ascii: " ") { before -= 1 }
    guard before >= 0, bytes[before] != UInt8(ascii: "\n") else { return true }
    return "(,=:[{!&|".utf8.contains(bytes[before])
  }

  private mutating func regex() {
    copyAsCode()
    while position < bytes.count, at(0) != UInt8(ascii: "\n") {
      if at(0) == UInt8(ascii: "/") { return copyAsCode() }
      position += at(0) == UInt8(ascii: "\\") ? 2 : 1
    }
  }
}
