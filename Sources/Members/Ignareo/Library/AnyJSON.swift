package import JSON

/// A JSON value of any shape, such as the result of a task or a response body that has not been decoded yet.
///
/// Two values are equal if they represent the same JSON, regardless of whitespace, number notation and the order of
/// object members. You can use an `AnyJSON` from any thread.
public struct AnyJSON: Sendable, Equatable {
  package let value: JSONValue

  package init(_ value: JSONValue) { self.value = value }

  /// Creates the JSON representation of an `Encodable` value.
  ///
  /// `URL`, `Decimal` and `Data` get the form of their own `encode(to:)`, which differs from that of `JSONEncoder`.
  ///
  /// - Throws: `EncodingError` if JSON cannot represent the value, such as an infinite `Double`.
  public init(encoding value: some Encodable) throws { self.init(try JSONValue.encoding(value)) }

  /// Creates a value by parsing JSON text (RFC 8259).
  ///
  /// - Throws: A `TaskFailure` with the code `badArguments` if the text is not valid JSON. Its message includes the
  ///   byte offset of the error.
  public init(parsing text: String) throws {
    do { self.init(try JSONValue.parse(text)) } catch {
      throw TaskFailure(.badArguments, "the string is not valid JSON: \(error)")
    }
  }

  /// Decodes this value as the given type.
  ///
  /// `URL`, `Decimal` and `Data` are accepted as Foundation's `JSONEncoder` writes them, and as `init(encoding:)` does.
  ///
  /// - Throws: `DecodingError`, with the coding path of the part that does not match the type.
  public func decode<Value: Decodable>(as type: Value.Type = Value.self) throws -> Value {
    try value.decode(type, custom: FoundationType.decodings)
  }

  /// The object member with the given name, or `nil` if this value is not an object or has no such member.
  public subscript(name: String) -> AnyJSON? { value[name].map(AnyJSON.init) }

  /// Returns the nested value that a JSON Pointer (RFC 6901), such as `/items/0/price`, refers to.
  ///
  /// - Returns: The nested value, or `nil` if the pointer is invalid or the value does not exist.
  public func at(pointer: String) -> AnyJSON? { value.at(pointer: pointer).map(AnyJSON.init) }

  /// The unescaped contents of a JSON string, or `nil` if this value is not a string.
  public var string: String? { value.string }
  /// The number as an `Int`, or `nil` if this value is not an integer that fits in an `Int`. `3.0` counts as an
  /// integer.
  public var int: Int? { value.int }
  /// The number as the nearest `Double`, or `nil` if this value is not a number or overflows a `Double`.
  public var double: Double? { value.double }
  /// The Boolean value, or `nil` if this value is neither `true` nor `false`.
  public var bool: Bool? { value.bool }
  /// The elements of a JSON array, or `nil` if this value is not an array.
  public var elements: [AnyJSON]? { value.elements.map { $0.map(AnyJSON.init) } }
  /// Whether this value is JSON `null`.
  public var isNull: Bool { value.isNull }

  /// The JSON text of this value, as it was parsed or encoded. A string keeps its quotes and escapes.
  public var text: String { value.text }
}

/// Lets an `AnyJSON` be the arguments or the result of a task, or a property of a type that is.
extension AnyJSON: Codable {
  /// Captures the JSON at the decoder's current position, whatever its shape.
  ///
  /// This works only when Ignareo does the decoding, as it does for task arguments, `decode(as:)` and
  /// `Response.json(as:)`.
  ///
  /// - Throws: `DecodingError` with any other decoder, such as Foundation's `JSONDecoder`.
  public init(from decoder: any Decoder) throws { self.init(try JSONValue(from: decoder)) }
  /// Writes this value's JSON unchanged to the encoder.
  ///
  /// This works only when Ignareo does the encoding, as it does for task results, JSON request bodies and
  /// `init(encoding:)`.
  ///
  /// - Throws: `EncodingError` with any other encoder, such as Foundation's `JSONEncoder`.
  public func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
}
