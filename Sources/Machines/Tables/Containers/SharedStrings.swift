import XML

/// The shared string table of an .xlsx workbook, which cells refer to by index. All strings are stored in one buffer.
struct SharedStrings {
  private var bytes: [UInt8] = []
  /// The offset in `bytes` at which each string ends.
  private var ends: [UInt32] = []
  private var current = RichText()

  subscript(index: Int) -> ArraySlice<UInt8>? {
    ends.indices.contains(index) ? bytes[Int(index == 0 ? 0 : ends[index - 1])..<Int(ends[index])] : nil
  }

  /// Consumes an event of the table's XML. Each `<si>` element holds one string.
  mutating func read(_ event: XMLScanner.Event) {
    guard case .end(let tag) = event, tag.isNamed("si") else { return current.read(event) }
    bytes += current.text
    ends.append(UInt32(bytes.count))
    current = RichText()
  }
}

/// Concatenates the text runs (differently formatted spans) of one shared or inline string.
struct RichText {
  private var bytes: [UInt8] = []
  private var isInText = false
  /// Whether the scanner is inside a Japanese pronunciation guide, which is not part of the cell's value.
  private var isInPhonetic = false

  var count: Int { bytes.count }
  var text: [UInt8] { Self.unescaped(bytes) }

  mutating func read(_ event: XMLScanner.Event) {
    switch event {
    case .start(let tag), .end(let tag):
      if tag.isNamed("t") { isInText.toggle() } else if tag.isNamed("rPh") { isInPhonetic.toggle() }
    case .text(let part): if isInText, !isInPhonetic { bytes += part }
    }
  }

  /// Resolves `_x000D_`, the escape for UTF-16 code units that XML cannot hold.
  static func unescaped(_ text: [UInt8]) -> [UInt8] {
    func unit(at index: Int) -> UInt16? {
      guard index + 7 <= text.count, text[...].has("_x", at: index), text[index + 6] == UInt8(ascii: "_"),
        text[index + 2] >= UInt8(ascii: "0")
      else { return nil }
      return UInt16(String(decoding: text[(index + 2)..<(index + 6)], as: UTF8.self), radix: 16)
    }
    guard text[...].offset(after: "_x") != nil else { return text }
    var result = [UInt8]()
    var index = 0
    while index < text.count {
      var units: [UInt16] = []
      while let unit = unit(at: index) {
        units.append(unit)
        index += 7
      }
      if units.isEmpty {
        result.append(text[index])
        index += 1
      } else {
        result += String(decoding: units, as: UTF16.self).utf8
      }
    }
    return result
  }
}
