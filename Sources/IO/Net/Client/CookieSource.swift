package import HTTP

/// Supplies the cookies of a request's hops, and receives those that their responses set. The client calls it on its
/// loop.
package protocol CookieSource: AnyObject, Sendable {
  func take(_ headers: HTTPHeaders, from place: @autoclosure () -> CookiePlace)
  /// The value of the `Cookie` header, if there is one.
  func field(for place: @autoclosure () -> CookiePlace) -> [UInt8]?
}
