/// An ordered list of HTTP header fields with case-insensitive names.
///
/// All names and values are stored in one byte array, and each field is four offsets into it. Strings are created on
/// demand.
package struct HTTPHeaders: Sendable {
  package struct Field: Sendable {
    private let nameRange: ByteRange
    private let valueRange: ByteRange

    package init(name: Range<Int>, value: Range<Int>) {
      nameRange = ByteRange(name)
      valueRange = ByteRange(value)
    }

    package var name: Range<Int> { nameRange.range }
    package var value: Range<Int> { valueRange.range }
  }

  /// The storage for names and values. It may hold other bytes too, such as the request line or status line of a parsed
  /// message.
  private(set) var bytes: [UInt8] = []
  private(set) var fields: [Field] = []

  package init() {}

  /// Takes ownership of a buffer and the fields that were parsed from it. Bytes outside the fields' ranges are ignored.
  package init(bytes: consuming [UInt8], fields: consuming [Field]) {
    self.bytes = bytes
    self.fields = fields
  }

  package var count: Int { fields.count }
  /// The size of the backing storage in bytes.
  package var byteCount: Int { bytes.count }
  package var isEmpty: Bool { fields.isEmpty }

  /// The values of all fields called `name`, joined with ", " (RFC 9110, section 5.2), or nil if there are none.
  /// Assigning a value replaces all those fields, and assigning nil removes them.
  package subscript(name: String) -> String? {
    get {
      let values = values(name)
      return values.isEmpty ? nil : values.count == 1 ? values[0] : values.joined(separator: ", ")
    }
    set {
      remove(name)
      if let newValue { add(name, newValue) }
    }
  }

  /// Returns the value of each field called `name`, in order and without splitting at commas.
  package func values(_ name: String) -> [String] {
    var values: [String] = []
    for field in fields where matches(field, name) {
      values.append(String(decoding: bytes[field.value], as: UTF8.self))
    }
    return values
  }

  /// Returns whether the value of each field called `name` is valid UTF-8.
  package func isUTF8(_ name: String) -> Bool {
    fields.allSatisfy { !matches($0, name) || String(validating: bytes[$0.value], as: UTF8.self) != nil }
  }

  /// Returns the raw value of the first field called `name`.
  package func firstValue(_ name: String) -> ArraySlice<UInt8>? {
    for field in fields where matches(field, name) { return bytes[field.value] }
    return nil
  }

  package func contains(_ name: String) -> Bool {
    // Lengths are compared first for speed: this method runs for every response and usually finds no match.
    let length = name.utf8.count
    for field in fields where field.name.count == length && matches(field, name) { return true }
    return false
  }

  /// Returns whether any field name starts with `prefix`, ignoring case.
  ///
  /// - Parameter prefix: must consist only of lowercase letters and hyphens.
  package func hasName(startingWith prefix: StaticString) -> Bool {
    let length = prefix.utf8CodeUnitCount
    for field in fields where field.name.count >= length {
      let start = field.name.lowerBound
      // Setting bit 0x20 lowercases an ASCII letter and leaves a hyphen unchanged.
      if (0..<length).allSatisfy({ bytes[start + $0] | 0x20 == prefix.utf8Start[$0] }) { return true }
    }
    return false
  }

  /// Returns whether `token` is a member of the comma-separated list in any field called `name`, ignoring case.
  package func contains(_ name: String, token: String) -> Bool {
    var token = token
    return token.withUTF8 { token in
      for field in fields where matches(field, name) {
        var members = ListMemberIterator(field.value)
        while let member = members.next(in: bytes.span) {
          if bytes.span.equals(token, in: member) { return true }
        }
      }
      return false
    }
  }

  /// Appends a field. To prevent header injection, each invalid byte (such as a line break) is replaced: with a hyphen
  /// in the name, and with a space in the value. To reject invalid input instead, check it first with `isValidName` and
  /// `isValidValue`.
  package mutating func add(_ name: String, _ value: String) {
    let start = bytes.count
    if bytes.capacity == 0 { bytes.reserveCapacity(256) }
    if Self.isValidName(name) {
      bytes.append(contentsOf: name.utf8)
    } else {
      for byte in name.utf8 { bytes.append(Octet.isToken(byte) ? byte : Octet.hyphen) }
    }
    let valueStart = bytes.count
    if Self.isValidValue(value) {
      bytes.append(contentsOf: value.utf8)
    } else {
      for byte in value.utf8 { bytes.append(Octet.isFieldText(byte) ? byte : Octet.space) }
    }
    fields.append(Field(name: start..<valueStart, value: valueStart..<bytes.count))
  }

  /// Appends a field whose value need not be valid UTF-8. Bytes that a field may not contain, such as line breaks, are
  /// replaced as in `add(_:_:)`.
  package mutating func add(_ name: String, bytes value: ArraySlice<UInt8>) {
    add(name, "")
    let last = fields.removeLast()
    bytes += value.lazy.map { Octet.isFieldText($0) ? $0 : Octet.space }
    fields.append(Field(name: last.name, value: last.value.lowerBound..<bytes.count))
  }

  package mutating func remove(_ name: String) {
    let kept = fields.filter { !matches($0, name) }
    if kept.count < fields.count { fields = kept }
  }

  /// Calls `body` with the name and value of each field, as bytes. Names keep their original case.
  package func forEach<Failure: Error>(
    _ body: (_ name: ArraySlice<UInt8>, _ value: ArraySlice<UInt8>) throws(Failure) -> Void
  ) throws(Failure) {
    for field in fields { try body(bytes[field.name], bytes[field.value]) }
  }

  /// The fields as strings, in order.
  package var all: [(name: String, value: String)] {
    fields.map { (String(decoding: bytes[$0.name], as: UTF8.self), String(decoding: bytes[$0.value], as: UTF8.self)) }
  }

  // The validators below are deliberately not generic. Other modules call them for every field, and the compiler cannot
  // specialize a generic function across modules. Unspecialized calls would cost a tenth of a request's processing
  // time.

  /// Returns whether `text` is a valid field name (a token).
  package static func isValidName(_ text: String) -> Bool {
    var text = text
    return text.withUTF8 { isValidName($0) }
  }

  package static func isValidName(_ bytes: UnsafeBufferPointer<UInt8>) -> Bool {
    !bytes.isEmpty && bytes.allSatisfy(Octet.isToken)
  }

  /// Returns whether `text` is a valid field value, that is, contains no control characters other than tab.
  package static func isValidValue(_ text: String) -> Bool {
    var text = text
    return text.withUTF8 { $0.allSatisfy(Octet.isFieldText) }
  }
}

extension HTTPHeaders: ExpressibleByDictionaryLiteral {
  package init(dictionaryLiteral fields: (String, String)...) {
    // Every request starts with an empty literal, which must not allocate.
    if !fields.isEmpty { self.fields.reserveCapacity(fields.count + 2) }
    for (name, value) in fields { add(name, value) }
  }
}

extension HTTPHeaders: Equatable {
  /// Returns whether both have the same fields in the same order. Names are case-insensitive and values are
  /// case-sensitive.
  package static func == (left: HTTPHeaders, right: HTTPHeaders) -> Bool {
    left.fields.elementsEqual(right.fields) { first, second in
      left.bytes[first.value].elementsEqual(right.bytes[second.value])
        && left.bytes[first.name].elementsEqual(right.bytes[second.name]) {
          Octet.lowercased($0) == Octet.lowercased($1)
        }
    }
  }
}

extension HTTPHeaders: CustomStringConvertible {
  package var description: String { all.map { "\($0.name): \($0.value)" }.joined(separator: "\n") }
}

extension HTTPHeaders {
  /// Returns `bytes` without leading and trailing spaces and tabs.
  static func trimmed(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var bytes = bytes
    while let first = bytes.first, Octet.isWhitespace(first) { bytes = bytes.dropFirst() }
    while let last = bytes.last, Octet.isWhitespace(last) { bytes = bytes.dropLast() }
    return bytes
  }

  private func matches(_ field: Field, _ name: String) -> Bool {
    guard field.name.count == name.utf8.count else { return false }
    var name = name
    return name.withUTF8 { bytes.span.equals($0, in: field.name) }
  }
}
