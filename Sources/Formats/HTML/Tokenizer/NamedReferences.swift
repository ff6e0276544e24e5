/// Looks up HTML's named character references, such as `&amp;`. `NamedReferences.table`, which is defined in another
/// file, lists them all in one string.
enum NamedReferences {
  private struct Entry {
    /// The byte range of the name in `table`. It includes the name's semicolon, if there is one.
    let name: Range<Int>
    let utf8: [UInt8]
  }

  /// The maximum length of a name.
  private static let maxNameLength = 32
  /// The maximum length of a legacy name, such as `copy`. Only legacy names may omit the semicolon.
  private static let maxLegacyNameLength = 6

  private static var text: Bytes { Bytes(start: table.utf8Start, count: table.utf8CodeUnitCount) }

  /// The entries of `NamedReferences.table`, sorted by name. Each is parsed from `name=hex` or `name=hex,hex`, where
  /// the numbers are code points.
  private static let entries: [Entry] = text.split(whereSeparator: \.isSpace).map { entry in
    let equals = text.find("=", from: entry.startIndex)
    let scalars = entry[(equals + 1)...].split(separator: UInt8(ascii: ",")).map {
      Unicode.Scalar(UInt32(String(decoding: $0, as: UTF8.self), radix: 16)!)!
    }
    return Entry(name: entry.startIndex..<equals, utf8: scalars.flatMap(\.utf8))
  }

  /// Matches the longest name that begins at `start`, just after the ampersand. Returns the offset after the name and
  /// the characters that it stands for, or nil if no name matches.
  static func match(_ source: Bytes, at start: Int) -> (end: Int, utf8: [UInt8])? {
    var end = start
    while end < source.count, end - start < maxNameLength, source[end].isAlphanumeric { end += 1 }
    if source.has(";", at: end), let utf8 = value(of: source.part(start..<end + 1)) { return (end + 1, utf8) }
    for end in stride(from: min(end, start + maxLegacyNameLength), to: start + 1, by: -1) {
      if let utf8 = value(of: source.part(start..<end)) { return (end, utf8) }
    }
    return nil
  }

  private static func value(of name: Bytes) -> [UInt8]? {
    let entries = entries
    let text = text
    var low = 0
    var high = entries.count
    while low < high {
      let middle = (low + high) / 2
      if text.part(entries[middle].name).lexicographicallyPrecedes(name) { low = middle + 1 } else { high = middle }
    }
    return low < entries.count && text.part(entries[low].name).elementsEqual(name) ? entries[low].utf8 : nil
  }
}
