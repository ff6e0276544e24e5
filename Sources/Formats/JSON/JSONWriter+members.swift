extension JSONWriter {
  @_disfavoredOverload
  package mutating func member(_ name: String, _ value: String) {
    key(name)
    string(value)
  }

  @_disfavoredOverload
  package mutating func member(_ name: String, _ value: some BinaryInteger & CustomStringConvertible) {
    key(name)
    int(value)
  }

  @_disfavoredOverload
  package mutating func member(_ name: String, _ value: Double) {
    key(name)
    double(value)
  }

  package mutating func member(_ name: String, _ value: Bool) {
    key(name)
    bool(value)
  }

  @_disfavoredOverload
  package mutating func member(_ name: String, _ value: JSONValue) {
    key(name)
    self.value(value)
  }

  /// Writes a member whose name comes from parsed JSON. A name with escape sequences is decoded and escaped again, so
  /// `\u0041` becomes `A`.
  package mutating func member(_ name: JSONKey, _ value: JSONValue) {
    guard !name.hasEscape else { return member(name.string, value) }
    name.raw.withUnsafeBufferPointer { self.value(value, named: $0) }
  }

  package mutating func member(_ name: String, _ values: [String]) {
    key(name)
    array { for value in values { $0.string(value) } }
  }

  /// Writes a member whose value is already serialized. `value` must be exactly one valid JSON value.
  @_disfavoredOverload
  package mutating func member(_ name: String, raw value: some Collection<UInt8>) {
    key(name)
    raw(value)
  }

  /// Writes a member whose value is written by `body`, which must write exactly one value.
  package mutating func member<Failure: Error>(
    _ name: String, _ body: (inout JSONWriter) throws(Failure) -> Void
  ) throws(Failure) {
    key(name)
    try body(&self)
  }

  /// Writes a member whose value is an object.
  package mutating func object<Failure: Error>(
    _ name: String, _ body: (inout JSONWriter) throws(Failure) -> Void
  ) throws(Failure) {
    key(name)
    try object(body)
  }

  /// Writes a member whose value is an array.
  package mutating func array<Failure: Error>(
    _ name: String, _ body: (inout JSONWriter) throws(Failure) -> Void
  ) throws(Failure) {
    key(name)
    try array(body)
  }

  /// Writes the member, or omits it if `value` is nil.
  package mutating func member(_ name: String, ifPresent value: String?) {
    if let value { member(name, value) }
  }

  package mutating func member(_ name: String, ifPresent value: Int?) {
    if let value { member(name, value) }
  }

  package mutating func member(_ name: String, ifPresent value: Double?) {
    if let value { member(name, value) }
  }

  package mutating func member(_ name: String, ifPresent value: JSONValue?) {
    if let value { member(name, value) }
  }
}

/// Fast paths for members with a string literal as their name and a value of a common type. The name is written
/// verbatim, so it must not contain characters that need escaping.
extension JSONWriter {
  package mutating func member(_ name: StaticString, _ value: String) { string(value, named: name.bytes) }
  package mutating func member(_ name: StaticString, _ value: Int) { int(value, named: name.bytes) }
  package mutating func member(_ name: StaticString, _ value: Double) { double(value, named: name.bytes) }
  package mutating func member(_ name: StaticString, _ value: JSONValue) { self.value(value, named: name.bytes) }
  package mutating func member(_ name: StaticString, raw value: ArraySlice<UInt8>) { raw(value, named: name.bytes) }

  /// Writes a string, which must be valid UTF-8.
  package mutating func member(_ name: StaticString, utf8 value: UnsafeBufferPointer<UInt8>) {
    string(utf8: value, named: name.bytes)
  }
}

extension JSONValue {
  package static let null = JSONValue(trusted: Array("null".utf8)[...])

  /// Returns the value that `body` writes. `body` must write exactly one value.
  package static func writing<Failure: Error>(
    _ body: (inout JSONWriter) throws(Failure) -> Void
  ) throws(Failure) -> JSONValue {
    var writer = JSONWriter()
    try body(&writer)
    return JSONValue(trusted: writer.bytes[...])
  }

  /// Returns an object with the members that `body` writes.
  ///
  /// - Parameter capacity: The expected size in bytes.
  package static func object<Failure: Error>(
    capacity: Int = 56, _ body: (inout JSONWriter) throws(Failure) -> Void
  ) throws(Failure) -> JSONValue {
    var writer = JSONWriter()
    writer.bytes.reserveCapacity(capacity)
    try writer.object(body)
    return JSONValue(trusted: writer.bytes[...])
  }

  package static func string(_ value: String) -> JSONValue { writing { $0.string(value) } }
  package static func int(_ value: Int) -> JSONValue { writing { $0.int(value) } }
  package static func double(_ value: Double) -> JSONValue { writing { $0.double(value) } }
  package static func bool(_ value: Bool) -> JSONValue { writing { $0.bool(value) } }
}
