package import HTTP

/// The request handler of an `HTTPServer`. It is called on the server's event loop as soon as a request head (the
/// request line and headers) has been parsed, and must not block. It receives the request as an exchange
/// (`HTTPExchange`), through which it reads the body and responds.
package protocol HTTPHandler: AnyObject, Sendable {
  /// Handles a request. The handler must respond to every exchange, now or later. To do so, it calls either
  /// `exchange.respond`, or `exchange.startStream` followed by `exchange.finish`.
  func handle(_ exchange: HTTPExchange)
  /// The route patterns, such as `/tasks/{id}`, that label the response metrics. An exchange's `routeIndex` is an index
  /// into this array.
  var routes: [String] { get }
  /// Returns the minimum role (`read` < `submit` < `operate`) that a client needs for `request`, or nil if the route is
  /// public. The role is enforced only if authentication is enabled.
  func role(for request: HTTPRequestHead) -> AccessRole?
  /// Returns whether to handle a request that has this `RedirectMark`.
  func accepts(redirectMark: String) -> Bool
}

extension HTTPHandler {
  package var routes: [String] { [] }
  /// Requires the most privileged role by default.
  package func role(for request: HTTPRequestHead) -> AccessRole? { .operate }
  package func accepts(redirectMark: String) -> Bool { false }
}
