/// A JSON serializer that appends to a byte array and inserts the commas automatically.
///
///     var writer = JSONWriter()
///     writer.object {
///       $0.member("index", 7)
///       $0.member("args") { $0.array { $0.string("a") } }
///     }
///
/// The writer emits no line breaks within a value, so a value followed by `endLine()` is one line of NDJSON.
package struct JSONWriter: Sendable {
  /// The bytes of a member name that needs no escaping. A method with a `named:` parameter writes `"name":` before the
  /// value, or only the value if the argument is nil.
  typealias Name = UnsafeBufferPointer<UInt8>

  package var bytes: [UInt8] = []
  /// Whether the next value or member must be preceded by a comma.
  private var isCommaPending = false

  package init() {}

  /// Creates a writer that appends to the existing contents of `bytes`.
  package init(appendingTo bytes: consuming [UInt8]) { self.bytes = bytes }

  package mutating func object<Failure: Error>(
    _ body: (inout JSONWriter) throws(Failure) -> Void
  ) throws(Failure) {
    writePendingComma()
    bytes.append(ASCII.openBrace)
    isCommaPending = false
    try body(&self)
    bytes.append(ASCII.closeBrace)
    isCommaPending = true
  }

  package mutating func array<Failure: Error>(
    _ body: (inout JSONWriter) throws(Failure) -> Void
  ) throws(Failure) {
    writePendingComma()
    bytes.append(ASCII.openBracket)
    isCommaPending = false
    try body(&self)
    bytes.append(ASCII.closeBracket)
    isCommaPending = true
  }

  /// Writes a member name. Exactly one value must follow.
  ///
  /// This overload is disfavored so that a string literal selects the `StaticString` overload, which is faster because
  /// it does no escaping.
  @_disfavoredOverload
  package mutating func key(_ name: String) {
    string(name)
    bytes.append(ASCII.colon)
    isCommaPending = false
  }

  /// Writes a member name given as a literal, which must not contain characters that need escaping.
  package mutating func key(_ name: StaticString) {
    write(named: name.bytes, capacity: 0) { _ in }
    isCommaPending = false
  }

  package mutating func string(_ value: String) { string(value, named: nil) }

  mutating func string(_ value: String, named name: Name?) {
    var value = value
    value.withUTF8 { string(utf8: $0, named: name) }
  }

  @inline(__always)
  mutating func string(utf8: UnsafeBufferPointer<UInt8>, named name: Name?) {
    if StringScan.endOfPlainText(utf8.span, from: 0, isUTF8: true) == utf8.count {
      return write(named: name, capacity: utf8.count + 2) { $0.append(quoted: utf8) }
    }
    write(named: name, capacity: 1) { $0.append(ASCII.quote) }
    StringScan.escape(utf8, into: &bytes)
    bytes.append(ASCII.quote)
  }

  /// Writes `value` as a string of lowercase hexadecimal digits without leading zeros.
  package mutating func string(hexadecimal value: UInt64) {
    write(named: nil, capacity: TokenBuffer.maxNumberBytes) { buffer in
      buffer.append(ASCII.quote)
      for position in (0..<max(1, 16 - value.leadingZeroBitCount / 4)).reversed() {
        let digit = UInt8(truncatingIfNeeded: value &>> (4 * position)) & 15
        buffer.append(digit < 10 ? ASCII.zero &+ digit : UInt8(ascii: "a") &+ digit &- 10)
      }
      buffer.append(ASCII.quote)
    }
  }

  /// The character repertoire of a text: `ascii` if all its characters are ASCII, and `unicode` if any is not.
  package enum Repertoire: Sendable { case ascii, unicode }

  /// Writes `text` as a string, validating its UTF-8 and escaping it in one pass.
  ///
  /// - Returns: The repertoire of the text, or nil if it is not valid UTF-8, in which case nothing is written.
  @discardableResult
  package mutating func string(validating text: [UInt8]) -> Repertoire? {
    let start = bytes.count
    writePendingComma()
    bytes.append(ASCII.quote)
    guard let repertoire = text.withUnsafeBufferPointer({ StringScan.escape($0, into: &bytes) }) else {
      bytes.removeSubrange(start...)
      return nil
    }
    bytes.append(ASCII.quote)
    isCommaPending = true
    return repertoire
  }

  package mutating func int(_ value: some BinaryInteger & CustomStringConvertible) {
    writePendingComma()
    bytes.append(contentsOf: value.description.utf8)
    isCommaPending = true
  }

  package mutating func int(_ value: Int) { int(value, named: nil) }

  mutating func int(_ value: Int, named name: Name?) {
    write(named: name, capacity: TokenBuffer.maxNumberBytes) { $0.append(integer: value) }
  }

  /// Writes the shortest decimal representation that round-trips to `value`, without `.0` for an integer. JSON cannot
  /// represent infinity or NaN, so they are written as `null`.
  package mutating func double(_ value: Double) { double(value, named: nil) }

  mutating func double(_ value: Double, named name: Name?) {
    // A value with at most six decimal places is usually accepted by `millionths(of:)` and formatted with integer
    // arithmetic, which is faster. If `millionths` is nil, `write` emits only the comma and name, and
    // `appendFloatingPoint` appends the number.
    let millionths = TokenBuffer.millionths(of: value)
    write(named: name, capacity: TokenBuffer.maxNumberBytes) { if let millionths { $0.append(millionths: millionths) } }
    if millionths == nil { appendFloatingPoint(value) }
  }

  /// Writes `value` as `double(_:)` does, but with only as many digits as a `Float` needs to round-trip.
  package mutating func float(_ value: Float) {
    writePendingComma()
    appendFloatingPoint(value)
  }

  package mutating func bool(_ value: Bool) { raw(value ? "true" : "false") }

  package mutating func null() { raw("null") }

  /// Writes the text of `value` with its line breaks removed. Removing them is safe, because in valid JSON a literal
  /// line break can only be whitespace between tokens.
  package mutating func value(_ value: JSONValue) { self.value(value, named: nil) }

  mutating func value(_ value: JSONValue, named name: Name?) {
    guard value.isOneLine else { return raw(value.bytes.filter { $0 != 0x0a && $0 != 0x0d }, named: name) }
    raw(value.bytes, named: name)
  }

  /// Appends `value` verbatim. It must be exactly one valid JSON value.
  package mutating func raw(_ value: some Collection<UInt8>) {
    writePendingComma()
    bytes.append(contentsOf: value)
    isCommaPending = true
  }

  package mutating func raw(_ value: ArraySlice<UInt8>) { raw(value, named: nil) }

  mutating func raw(_ value: ArraySlice<UInt8>, named name: Name?) {
    value.withUnsafeBufferPointer { text in write(named: name, capacity: text.count) { $0.append(text) } }
  }

  /// Appends the literal verbatim. It must be exactly one valid JSON value.
  package mutating func raw(_ value: StaticString) { raw(value.bytes) }

  /// Ends a line of NDJSON. The next value is not preceded by a comma.
  package mutating func endLine() {
    bytes.append(0x0a)
    isCommaPending = false
  }

  private mutating func writePendingComma() {
    if isCommaPending { bytes.append(ASCII.comma) }
  }

  /// Appends the shortest round-trip form of `value` without a trailing `.0`, or `null` if it is not finite.
  private mutating func appendFloatingPoint(_ value: some BinaryFloatingPoint & LosslessStringConvertible) {
    bytes.append(contentsOf: value.isFinite ? value.description.utf8 : "null".utf8)
    if bytes.suffix(2).elementsEqual([ASCII.dot, ASCII.zero]) { bytes.removeLast(2) }
    isCommaPending = true
  }

  /// Appends a comma if one is needed, then `name` unless it is nil, then the bytes that the `value` closure writes.
  /// The closure must write at most `capacity` bytes.
  @inline(__always)
  private mutating func write(named name: Name?, capacity: Int, _ value: (inout TokenBuffer) -> Void) {
    let needsComma = exchange(&isCommaPending, with: true)
    // A name needs three extra bytes for its quotes and colon, and the comma needs one.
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
