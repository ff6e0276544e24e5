/// A delegate of an `HTTPTransfer` that chooses where the response body goes, once the response head has arrived. It is
/// not consulted for redirects that are followed.
package protocol BodySink {
  /// Returns the destinations of the body. It may pause or cancel the transfer. It is not called for a status that
  /// matches `HTTPClientRequest.isErrorStatus`.
  func bodyDestination(_ head: HTTPClientResponse.Head, of transfer: HTTPTransfer) -> BodyDestination
}

/// The destinations of one response body: the response's own buffer, and optionally the `tee` callback. Both are fed
/// from the same stream, so pausing the transfer for one pauses the other too.
package struct BodyDestination {
  /// How much of the body the response keeps in memory.
  package var use: HTTPClientRequest.BodyUse
  /// A callback that receives every chunk, regardless of what `use` keeps. It may pause or cancel the transfer.
  package var tee: (([UInt8]) -> Void)?
  /// Whether to decompress the body even if the request did not ask for compression.
  package var decompresses = false

  package init(_ use: HTTPClientRequest.BodyUse) { self.use = use }
}
