/// Writes JSON into bytes, with the commas where they belong.
///
///     var writer = JSONWriter()
///     writer.object {
///       $0.member("index", 7)
///       $0.member("args") { $0.array { $0.string("a") } }
///     }
///
/// What it writes has no line break, so that a value is a line of NDJSON after `endLine()`.
package struct JSONWriter: Sendable {
  /// A member's name that needs no escapes.
  typealias Name = UnsafeBufferPointer<UInt8>

  package var bytes: [UInt8] = []
  /// A value was written where the next one needs a comma.
  private var follows = false

  package init() {}

  /// Continues behind what the bytes hold already.
  package init(appendingTo bytes: consuming [UInt8]) { self.bytes = bytes }

  package mutating func object<Failure: Error>(
    _ body: (inout JSONWriter) throws(Failure) -> Void
  ) throws(Failure) {
    begin()
    bytes.append(ASCII.openBrace)
    follows = false
    try body(&self)
    bytes.append(ASCII.closeBrace)
    follows = true
  }

  package mutating func array<Failure: Error>(
    _ body: (inout JSONWriter) throws(Failure) -> Void
  ) throws(Failure) {
    begin()
    bytes.append(ASCII.openBracket)
    follows = false
    try body(&self)
    bytes.append(ASCII.closeBracket)
    follows = true
  }

  /// A member's name; exactly one value must follow.
  ///
  /// Disfavoured, as all that take such names: a literal, which needs no look for what must be escaped, is else taken
  /// for a String.
  @_disfavoredOverload
  package mutating func key(_ name: String) {
    string(name)
    bytes.append(ASCII.colon)
    follows = false
  }

  /// The same for a literal, which must hold nothing that is to be escaped.
  package mutating func key(_ name: StaticString) {
    write(named: name.bytes, capacity: 0) { _ in }
    follows = false
  }

  package mutating func string(_ value: String) { string(value, named: nil) }

  mutating func string(_ value: String, named name: Name?) {
    var value = value
    value.withUTF8 { utf8 in
      if StringScan.plainRun(utf8.span, from: 0, isUTF8: true) == utf8.count {
        return write(named: name, capacity: utf8.count + 2) { $0.append(quoted: utf8) }
      }
      write(named: name, capacity: 1) { $0.append(ASCII.quote) }
      StringScan.escape(utf8, into: &bytes)
      bytes.append(ASCII.quote)
    }
  }

  /// In lower case, without leading zeros.
  package mutating func string(hexadecimal value: UInt64) {
    write(named: nil, capacity: TokenBuffer.numberBytes) { buffer in
      buffer.append(ASCII.quote)
      for position in (0..<max(1, 16 - value.leadingZeroBitCount / 4)).reversed() {
        let digit = UInt8(truncatingIfNeeded: value &>> (4 * position)) & 15
        buffer.append(digit < 10 ? ASCII.zero &+ digit : UInt8(ascii: "a") &+ digit &- 10)
      }
      buffer.append(ASCII.quote)
    }
  }

  /// Which characters a text uses.
  package enum Repertoire: Sendable { case ascii, unicode }

  /// Validates and escapes a text in one pass.
  ///
  /// - Returns: nil if it is not UTF-8; nothing is written then.
  @discardableResult
  package mutating func string(validating text: [UInt8]) -> Repertoire? {
    let start = bytes.count
    begin()
    bytes.append(ASCII.quote)
    guard let repertoire = text.withUnsafeBufferPointer({ StringScan.escape($0, into: &bytes) }) else {
      bytes.removeSubrange(start...)
      return nil
    }
    bytes.append(ASCII.quote)
    follows = true
    return repertoire
  }

  package mutating func int(_ value: some BinaryInteger & CustomStringConvertible) {
    begin()
    bytes.append(contentsOf: value.description.utf8)
    follows = true
  }

  package mutating func int(_ value: Int) { int(value, named: nil) }

  mutating func int(_ value: Int, named name: Name?) {
    write(named: name, capacity: TokenBuffer.numberBytes) { $0.append(integer: value) }
  }

  /// The shortest text that reads back as the same double; a whole one without `.0`. JSON has no word for infinity and
  /// not-a-number: they become `null`.
  package mutating func double(_ value: Double) { double(value, named: nil) }

  mutating func double(_ value: Double, named name: Name?) {
    let millionths = TokenBuffer.millionths(of: value)
    write(named: name, capacity: TokenBuffer.numberBytes) { if let millionths { $0.append(millionths: millionths) } }
    if millionths == nil { floating(value) }
  }

  /// As `double`, with the fewer digits that a Float needs.
  package mutating func float(_ value: Float) {
    begin()
    floating(value)
  }

  package mutating func bool(_ value: Bool) { raw(value ? "true" : "false") }

  package mutating func null() { raw("null") }

  /// The value's own bytes, without their line breaks: a checked value holds those only where they mean nothing.
  package mutating func value(_ value: JSONValue) { self.value(value, named: nil) }

  mutating func value(_ value: JSONValue, named name: Name?) {
    guard value.isOneLine else { return raw(value.bytes.filter { $0 != 0x0a && $0 != 0x0d }, named: name) }
    raw(value.bytes, named: name)
  }

  /// Bytes that are one JSON value already, as they are.
  package mutating func raw(_ value: some Collection<UInt8>) {
    begin()
    bytes.append(contentsOf: value)
    follows = true
  }

  package mutating func raw(_ value: ArraySlice<UInt8>) { raw(value, named: nil) }

  mutating func raw(_ value: ArraySlice<UInt8>, named name: Name?) {
    value.withUnsafeBufferPointer { text in write(named: name, capacity: text.count) { $0.append(text) } }
  }

  /// Text that is one JSON value already, as it is.
  package mutating func raw(_ value: StaticString) { raw(value.bytes) }

  /// Ends a line of NDJSON; the next value stands by itself.
  package mutating func endLine() {
    bytes.append(0x0a)
    follows = false
  }

  private mutating func begin() {
    if follows { bytes.append(ASCII.comma) }
  }

  private mutating func floating(_ value: some BinaryFloatingPoint & LosslessStringConvertible) {
    bytes.append(contentsOf: value.isFinite ? value.description.utf8 : "null".utf8)
    if bytes.suffix(2).elementsEqual([ASCII.dot, ASCII.zero]) { bytes.removeLast(2) }
    follows = true
  }

  /// Appends a comma if one is due, the name, and a value of at most `capacity` bytes.
  @inline(__always)
  private mutating func write(named name: Name?, capacity: Int, _ value: (inout TokenBuffer) -> Void) {
    let needsComma = exchange(&follows, with: true)
    bytes.append(addingCapacity: (name.map { $0.count + 3 } ?? 0) + capacity + 1) { output in
      output.withUnsafeMutableBufferPointer { space, count in
        var buffer = TokenBuffer(UnsafeMutableBufferPointer(rebasing: space[count...]))
        if needsComma { buffer.append(ASCII.comma) }
        if let name {
          buffer.append(quoted: name)
          buffer.append(ASCII.colon)
        }
        value(&buffer)
        count += buffer.count
      }
    }
  }
}
