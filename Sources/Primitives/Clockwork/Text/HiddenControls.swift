/// Text of others on its way to a person: what a terminal would obey is shown as JSON escapes it.
package enum HiddenControls {
  /// The same bytes but for that; line breaks, of either kind, and tabs are part of our own forms and stay.
  package static func shown(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    guard bytes.contains(where: { $0 < 0x20 && $0 != 0x0a || $0 >= 0x7f }) else { return bytes }
    var result: [UInt8] = []
    result.reserveCapacity(bytes.count)
    let text = String(decoding: bytes, as: UTF8.self).unicodeScalars
    var place = text.startIndex
    while place < text.endIndex {
      let scalar = text[place]
      place = text.index(after: place)
      // Alone, a carriage return lets what follows cover the line's beginning.
      let isBreak = scalar == "\n" || scalar == "\r" && place < text.endIndex && text[place] == "\n"
      if isBreak || scalar == "\t" || !scalar.isObeyedByTerminals {
        result += UTF8.encode(scalar)!
      } else {
        let digits = String(scalar.value, radix: 16)
        result += "\\u\(String(repeating: "0", count: 4 - digits.count))\(digits)".utf8
      }
    }
    return result[...]
  }
}
