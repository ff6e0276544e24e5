import HTTP
import JSON
import Net

/// Parses a request's query parameters. An invalid value throws a 400 error that describes the expected value.
struct RequestQuery {
  private let query: Query

  init(_ exchange: HTTPExchange) { query = exchange.request.query }
  init(_ query: Query) { self.query = query }

  var items: [Query.Item] { query.items }

  subscript(name: String) -> String? { query[name] }

  /// Parses a Boolean such as `?follow=true`. The name without a value means true.
  func flag(_ name: String, fallback: Bool = false) throws(Problem) -> Bool {
    switch query[name] {
    case nil: return fallback
    case "false", "0": return false
    case "", "true", "1": return true
    case let other?: throw .badParameter(name, other, "true or false")
    }
  }

  func integer(_ name: String, in range: ClosedRange<Int>, fallback: Int) throws(Problem) -> Int {
    guard let text = query[name] else { return fallback }
    guard let number = Int(text), range.contains(number) else {
      let upperBoundText = range.upperBound == .max ? "" : " to \(range.upperBound)"
      throw .badParameter(name, text, "an integer from \(range.lowerBound)\(upperBoundText)")
    }
    return number
  }

  /// Throws if the query has one of these parameters, which `other` would make ineffective.
  func refuse(_ names: [String], with other: String) throws(Problem) {
    guard let name = names.first(where: { query[$0] != nil }) else { return }
    throw .badRequest("?\(name)= cannot be combined with ?\(other)=.")
  }

  func choice(_ name: String, of allowed: [String]) throws(Problem) -> String? {
    guard let text = query[name] else { return nil }
    guard allowed.contains(text) else { throw .badParameter(name, text, "one of \(allowed.joined(separator: ", "))") }
    return text
  }
}

extension HTTPExchange {
  func requireJSONBody() throws(Problem) {
    guard request.headers.contentType?.essence != "application/json" else { return }
    throw .unsupportedMediaType(request.headers["Content-Type"], expected: "application/json")
  }
}

extension JSONValue {
  init(body: [UInt8]) throws(Problem) {
    do { self = try .parse(body) } catch { throw .invalidJSON("\(error.message) (\(error.position(in: body)))") }
  }
}
