import HTTP
import JSON
import Messages
import Net

/// The declaration of one of `BatchOptions`: its name, its validation, and the requests that accept it. Text from a
/// query or a header is first converted to JSON, so that one validation serves it and the body.
struct BatchOption: Sendable {
  enum Kind {
    case flag, text, object
    case integer(ClosedRange<Int>)
  }

  typealias Requests = [BatchOptions.Request]
  typealias Field<Value> = any WritableKeyPath<BatchOptions, Value> & Sendable

  let name: String
  let kind: Kind
  /// The requests that accept the option as a query parameter.
  var query: Requests = []
  /// The requests that accept the option as a member of their body.
  var body: Requests = []
  /// The header that carries the option, percent-encoded. The digest of an idempotency key covers no header.
  var header: String?
  let decode: @Sendable (inout BatchOptions, JSONValue) throws(Problem) -> Void
  /// Returns nil if the option is not set.
  let encode: @Sendable (BatchOptions) -> JSONValue?

  func text(in options: BatchOptions) -> String? { encode(options).map { $0.string ?? $0.text } }

  func value(in query: RequestQuery) throws(Problem) -> JSONValue? {
    guard let text = query[name] else { return nil }
    return switch kind {
    case .flag: .bool(try query.flag(name))
    case .integer(let range): .int(try query.integer(name, in: range, fallback: 0))
    case .text, .object: .string(text)
    }
  }

  func value(in headers: HTTPHeaders) throws(Problem) -> JSONValue? {
    guard let header, let text = headers[header] else { return nil }
    let bytes = PercentEncoding.decoded(Array(text.utf8), plusIsSpace: false)
    guard case .object = kind else { return .string(String(decoding: bytes, as: UTF8.self)) }
    do { return try JSONValue.parse(bytes) } catch {
      throw .badRequest("The header \(header) must be a JSON object, percent-encoded where needed.")
    }
  }
}

extension BatchOption {
  init(_ name: String, _ field: Field<Bool>, query: Requests, body: Requests = []) {
    self.init(name: name, kind: .flag, query: query, body: body) { options, json throws(Problem) in
      guard let flag = json.bool else { throw .badRequest("\(name) must be true or false.", pointer: "/\(name)") }
      options[keyPath: field] = flag
    } encode: {
      $0[keyPath: field] ? .bool(true) : nil
    }
  }

  init(_ name: String, _ field: Field<Int?>, in range: ClosedRange<Int>, query: Requests, body: Requests = []) {
    self.init(name: name, kind: .integer(range), query: query, body: body) { options, json throws(Problem) in
      guard let number = json.int, range.contains(number) else {
        let error = TaskFields.invalidValue(name, "an integer from \(range.lowerBound) to \(range.upperBound)", json)
        throw .badRequest("\(error.detail).", pointer: "/\(name)")
      }
      options[keyPath: field] = number
    } encode: {
      $0[keyPath: field].map(JSONValue.int)
    }
  }

  init(
    _ name: String, _ field: Field<String?>, query: Requests = [], body: Requests = [], header: String? = nil,
    check: @escaping @Sendable (String) throws(Problem) -> String = { $0 }
  ) {
    self.init(name: name, kind: .text, query: query, body: body, header: header) { options, json throws(Problem) in
      guard let text = json.string else { throw .badRequest("\(name) must be a string.", pointer: "/\(name)") }
      options[keyPath: field] = try check(text)
    } encode: {
      $0[keyPath: field].map(JSONValue.string)
    }
  }
}
