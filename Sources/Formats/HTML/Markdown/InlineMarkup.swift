/// Writes an `InlineText` (the text of one paragraph, heading or table cell) as Markdown, escaping any text that a
/// parser could read as markup.
///
/// The text comes with marks: offsets at which a style, such as emphasis or a link, starts or ends. Only an end mark
/// has a `startMarkIndex`. `Delimiters` chooses each mark's form: its usual delimiter, an alternative one, or none.
struct InlineMarkup {
  /// The kind of block that contains the text. It determines how line breaks are written and what must be escaped.
  enum Context { case paragraph, heading, cell }

  /// The maximum length of a character reference, such as `&amp;`, in bytes.
  private static let maxReferenceBytes = 34
  /// The maximum number of digits in an ordered list marker.
  private static let maxMarkerDigits = 9

  private let text: Bytes
  private let context: Context
  private var output: [UInt8] = []
  /// The offset in `output` at which the current line starts. A character such as `#` or `>` at that offset would start
  /// a new block. Nil unless `context` is `paragraph`.
  private var lineStart: Int?

  /// Returns `line` as Markdown.
  ///
  /// - Parameter work: the remaining work budget, which bounds the CPU time per page. The size of the result is
  ///   subtracted from it. If the budget becomes negative, the result may be incomplete.
  static func of(_ line: InlineText, in context: Context, work: inout Int) -> [UInt8] {
    let forms = line.marks.isEmpty ? [] : Delimiters(line, isParagraph: context == .paragraph).forms
    return line.text.withUnsafeBufferPointer { text in
      var writer = InlineMarkup(text: text, context: context, lineStart: context == .paragraph ? 0 : nil)
      writer.output.reserveCapacity(text.count + 16)
      var offset = 0
      for (mark, form) in zip(line.marks, forms) where form != .omitted && writer.output.count <= work {
        if mark.style == .code, mark.startMarkIndex != nil {
          writer.write(code: text.part(offset..<mark.offset))
        } else {
          writer.write(escaping: offset..<mark.offset)
          writer.write(mark.style, form, isStart: mark.startMarkIndex == nil)
        }
        offset = mark.offset
      }
      writer.write(escaping: offset..<text.count)
      work -= writer.output.count
      return writer.output
    }
  }

  private mutating func write(_ style: InlineText.Style, _ form: Delimiters.Form, isStart: Bool) {
    switch style {
    case .code: break
    case .strong: output += "**".utf8
    case .emphasis: output += (form == .usual ? "*" : "_").utf8
    case .strikethrough: output += (form == .usual ? "~~" : isStart ? "<del>" : "</del>").utf8
    case .superscript: output += (isStart ? "<sup>" : "</sup>").utf8
    case .subscript: output += (isStart ? "<sub>" : "</sub>").utf8
    case .image where isStart: output += "![".utf8
    case .link where isStart:
      // An unescaped `!` before the link would turn it into an image.
      if output.last == UInt8(ascii: "!") { output.insert(UInt8(ascii: "\\"), at: output.count - 1) }
      output += "[".utf8
    case .link(var url), .image(var url):
      output += "](".utf8
      url.withUTF8 { write(destination: $0) }
      output += ")".utf8
    }
  }

  private mutating func write(code: Bytes) {
    let backtick = UInt8(ascii: "`")
    let fence = repeatElement(backtick, count: code.longestRun(of: backtick) + 1)
    let padding = code.first == backtick || code.last == backtick ? " " : ""
    output += fence
    output += padding.utf8
    output += code
    output += padding.utf8
    output += fence
  }

  private mutating func write(destination url: Bytes) {
    for (index, byte) in url.enumerated() {
      switch byte {
      case 0...0x20, 0x7F, "<", ">", "`":
        output += "%\(byte < 0x10 ? "0" : "")\(String(byte, radix: 16, uppercase: true))".utf8
      case "\\", "(", ")": output += [UInt8(ascii: "\\"), byte]
      case "&" where Self.isCharacterReference(at: index, in: url): output += "\\&".utf8
      default: output.append(byte)
      }
    }
  }

  private mutating func write(escaping range: Range<Int>) {
    var pendingStart = range.lowerBound
    for index in range where !text[index].isAlphanumeric && text[index] != 0x20 && text[index] < 0x80 {
      output += text.part(pendingStart..<index)
      pendingStart = index
      if text[index] == 0x0A {
        breakLine()
        pendingStart += 1
      } else if isMarkup(at: index, in: range) {
        output.append(UInt8(ascii: "\\"))
      }
    }
    output += text.part(pendingStart..<range.upperBound)
  }

  private mutating func breakLine() {
    switch context {
    case .heading: output.append(0x20)
    case .cell: output += " <br> ".utf8
    case .paragraph:
      output += "  \n".utf8
      lineStart = output.count
    }
  }

  /// Returns whether the character at `index` needs a backslash escape.
  ///
  /// - Parameter range: the run of text that contains `index`. No markup for a style, such as emphasis or a link, is
  ///   written inside this run.
  private func isMarkup(at index: Int, in range: Range<Int>) -> Bool {
    let next = index + 1 < range.upperBound ? text[index + 1] : nil
    let isFirst = output.count == lineStart
    return switch text[index] {
    case "\\", "`", "*", "[", "]", "~": true
    case "_": !(index > range.lowerBound && text[index - 1].isAlphanumeric && next?.isAlphanumeric == true)
    case "<": next != 0x20
    case "&": Self.isCharacterReference(at: index, in: text)
    case "#": isFirst || context == .heading && index == text.count - 1 && !text[max(0, index - 1)].isAlphanumeric
    case ">", "=", "|", ":": isFirst
    case "-", "+": isFirst && next?.isAlphanumeric != true
    case ".", ")": next ?? 0x20 <= 0x20 && isAfterListNumber
    default: false
    }
  }

  private var isAfterListNumber: Bool {
    guard let lineStart, (1...Self.maxMarkerDigits).contains(output.count - lineStart) else { return false }
    return output[lineStart...].allSatisfy { $0 &- 0x30 < 10 }
  }

  private static func isCharacterReference(at index: Int, in text: Bytes) -> Bool {
    text[(index + 1)...].prefix(maxReferenceBytes).first { !$0.isAlphanumeric && !("#" ~= $0) } == UInt8(ascii: ";")
  }
}

extension Collection<UInt8> {
  func longestRun(of byte: UInt8) -> Int {
    var longest = 0
    var run = 0
    for element in self {
      run = element == byte ? run + 1 : 0
      longest = Swift.max(longest, run)
    }
    return longest
  }
}
