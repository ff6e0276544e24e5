internal import JSON

/// Converts between a user's `Codable` types and the raw JSON of task arguments and results.
enum CodableArguments {
  /// - Throws: `badArguments` with the JSON Pointer of the first invalid value.
  static func decode<Arguments: Decodable>(
    _ type: Arguments.Type, from value: JSONValue
  ) throws(TaskFailure) -> Arguments {
    do { return try value.decode(type, custom: FoundationType.decodings) } catch let error as DecodingError {
      throw failure(error)
    } catch let failure as TaskFailure {
      throw failure
    } catch {
      throw TaskFailure(.badArguments, "invalid arguments: \(error)", pointer: "")
    }
  }

  /// - Parameter custom: the types of Foundation that get `JSONEncoder`'s form. By default none does, because older
  ///   nodes and readers parse what the released calls encode.
  /// - Throws: `internal` if the value cannot be represented as JSON.
  static func encode<Value: Encodable>(_ value: Value, custom: [CustomEncoding] = []) throws(TaskFailure) -> JSONValue {
    do { return try JSONValue.encoding(value, custom: custom) } catch {
      throw TaskFailure(.internal, "the value cannot be encoded as JSON: \(error)", isRetryable: false)
    }
  }

  private static func failure(_ error: DecodingError) -> TaskFailure {
    let (context, missing): (DecodingError.Context, String?) =
      switch error {
      case .typeMismatch(_, let context), .valueNotFound(_, let context), .dataCorrupted(let context): (context, nil)
      case .keyNotFound(let key, let context): (context, key.stringValue)
      @unknown default: (DecodingError.Context(codingPath: [], debugDescription: "\(error)"), nil)
      }
    let path = context.codingPath.map { $0.intValue.map(String.init) ?? $0.stringValue } + (missing.map { [$0] } ?? [])
    let pointer = JSONPointer(tokens: path).description
    let subject = pointer.isEmpty ? "the arguments" : pointer
    let reason = missing == nil ? context.debugDescription : "is missing"
    return TaskFailure(.badArguments, "\(subject)\(missing == nil ? ":" : "") \(reason)", pointer: pointer)
  }
}
