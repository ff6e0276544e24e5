package import HTTP

/// The request handler of an `HTTPServer`. It is called on the server's event loop as soon as a request head has been
/// parsed, and must not block.
package protocol HTTPHandler: AnyObject, Sendable {
  /// Handles a request. Every exchange must eventually get a response: `respond`, or `startStream` and `finish`.
  func handle(_ exchange: HTTPExchange)
  /// The route patterns, such as `/tasks/{id}`, that label the response metrics. An exchange's `route` is an index into
  /// this array.
  var routes: [String] { get }
  /// Returns the role that `request` requires if authentication is enabled, or nil if the route is public.
  func role(for request: HTTPRequestHead) -> AccessRole?
}

extension HTTPHandler {
  package var routes: [String] { [] }
  /// Requires the most privileged role by default.
  package func role(for request: HTTPRequestHead) -> AccessRole? { .operate }
}
