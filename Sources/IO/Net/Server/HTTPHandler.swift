package import HTTP

/// The request handler of an `HTTPServer`. It is called on the server's event loop as soon as a request head has been
/// parsed, and must not block.
package protocol HTTPHandler: AnyObject, Sendable {
  /// Handles a request. The handler must respond to every exchange, now or later. To do so, it calls either
  /// `exchange.respond`, or `exchange.startStream` followed by `exchange.finish`.
  func handle(_ exchange: HTTPExchange)
  /// The route patterns, such as `/tasks/{id}`, that label the response metrics. An exchange's `route` is an index into
  /// this array.
  var routes: [String] { get }
  /// Returns the minimum role that a client needs for `request`, or nil if the route is public. The role is enforced
  /// only if authentication is enabled.
  func role(for request: HTTPRequestHead) -> AccessRole?
}

extension HTTPHandler {
  package var routes: [String] { [] }
  /// Requires the most privileged role by default.
  package func role(for request: HTTPRequestHead) -> AccessRole? { .operate }
}
