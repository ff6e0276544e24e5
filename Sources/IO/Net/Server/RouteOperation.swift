import HTTP

/// One method of a route, and the input that it takes. A request with any other input is refused, because it would
/// succeed without doing what it asks for: a `DELETE` whose filter is ignored deletes everything.
package struct RouteOperation: Sendable {
  /// The query parameter that every route ignores, because clients add it to bypass caches.
  package static let cacheBuster = "_"
  /// Enough for `{}` with any plausible whitespace.
  private static let maxEmptyBodyBytes = 256

  package let method: String
  /// The names of the query parameters. Nil if the query is not checked, as for probes, which add their own.
  package let parameters: [String]?
  package let takesBody: Bool
  /// The parameters that may have several values.
  private let lists: [String]

  /// - Parameters:
  ///   - parameters: the query parameters that have one value.
  ///   - lists: those that may be repeated.
  package init(_ method: String, _ parameters: [String]? = [], lists: [String] = [], takesBody: Bool = false) {
    self.method = method
    self.parameters = parameters.map { $0 + lists }
    self.lists = lists
    self.takesBody = takesBody
  }

  /// `GET` and `HEAD` with the same parameters.
  package static func reads(_ parameters: [String]? = [], lists: [String] = []) -> [RouteOperation] {
    ["GET", "HEAD"].map { RouteOperation($0, parameters, lists: lists) }
  }

  /// Calls `serve` if the request has only input that this operation takes, and otherwise responds with 400.
  package func check(_ exchange: HTTPExchange, then serve: @escaping () -> Void) {
    if let error = error(in: exchange.request.query) { return refuse(exchange, error) }
    guard !takesBody, !exchange.request.isSafe, exchange.request.framing != .none else { return serve() }
    exchange.collectBody(upTo: Self.maxEmptyBodyBytes) { result in
      switch result {
      case .success(let body) where Self.isEmpty(body): serve()
      case .failure(let error) where error.status != 413: exchange.respond(error)
      default: refuse(exchange, "The body must be empty or {}")
      }
    }
  }

  private func error(in query: Query) -> String? {
    guard let parameters else { return nil }
    if let unknown = query.items.first(where: { $0.name != Self.cacheBuster && !parameters.contains($0.name) }) {
      return "?\(unknown.name.prefix(60))= is not a known parameter"
    }
    guard query.items.count > 1 else { return nil }
    let repeated = parameters.first { name in
      let first = query[name]
      return !lists.contains(name) && query.items.contains { $0.name == name && $0.value != first }
    }
    return repeated.map { "?\($0)= has several values, but takes one" }
  }

  /// Whether the body says nothing. Client libraries send `{}` or `null` when their caller passes no data.
  private static func isEmpty(_ body: [UInt8]) -> Bool {
    ["", "{}", "null"].contains(String(decoding: body.filter { !" \t\r\n".utf8.contains($0) }, as: UTF8.self))
  }

  private func refuse(_ exchange: HTTPExchange, _ error: String) {
    let names = (parameters ?? []).map { "?\($0)=" }
    let accepted = names.isEmpty ? "no query parameters" : names.joined(separator: ", ")
    exchange.respond(
      Problem(
        status: 400, code: "bad_request", title: "Bad request",
        detail: "\(error); \(method) \(exchange.request.path) accepts \(accepted)."
          + (exchange.request.isSafe ? "" : " Nothing was changed.")))
  }
}

/// A route without the values of its path parameters, as `/openapi.json` describes it.
package protocol RouteTemplate: CaseIterable {
  /// Such as `/tasks/{id}`.
  var path: String { get }
  var operations: [RouteOperation] { get }
}

extension RouteTemplate {
  package var methods: [String] { operations.map(\.method) }

  /// Returns the request's operation, or responds with 405 if the route lacks its method.
  package func operation(for exchange: HTTPExchange) -> RouteOperation? {
    let method = exchange.request.method
    if let operation = operations.first(where: { $0.method == method }) { return operation }
    exchange.respond(.methodNotAllowed(method, exchange.request.path, allow: methods.joined(separator: ", ")))
    return nil
  }
}
