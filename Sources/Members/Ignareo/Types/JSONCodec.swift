internal import JSON

/// Converts the arguments or the value of a `TaskDefinition` to and from JSON. `Void` cannot conform to `Codable`, so a
/// definition stores these functions instead of requiring that protocol.
struct JSONCodec<Value>: Sendable {
  /// Throws `internal` if JSON cannot represent the value.
  let encode: @Sendable (Value) throws(TaskFailure) -> JSONValue
  /// Throws `badArguments` with the JSON Pointer of the first invalid part.
  let decode: @Sendable (JSONValue) throws(TaskFailure) -> Value
  /// Returns the JSON Schema of the values that `encode` produces.
  let schema: @Sendable () -> JSONValue
}

extension JSONCodec where Value: Codable & Sendable {
  static var codable: Self {
    Self(
      encode: { value throws(TaskFailure) in try CodableArguments.encode(value, custom: FoundationType.encodings) },
      decode: { json throws(TaskFailure) in try CodableArguments.decode(Value.self, from: json) },
      schema: { ArgumentSchema.of(Value.self, usesJSONEncoderForms: true) })
  }
}

extension JSONCodec<Void> {
  static var void: Self { Self(encode: { _ in .null }, decode: { _ in }, schema: { .object { _ in } }) }
}
