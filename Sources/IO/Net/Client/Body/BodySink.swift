/// A delegate that chooses where the response body of a transfer (an HTTP request in progress) goes, once the response
/// head has arrived. For example, it can keep the body in memory, or discard it and only observe its chunks. It is not
/// consulted for redirects that are followed.
package protocol BodySink {
  /// Returns the destinations of the body. The implementation may pause or cancel the transfer. This method is not
  /// called if the request's `isErrorStatus` callback returns true for the response status.
  func bodyDestination(_ head: HTTPClientResponse.Head, of transfer: HTTPTransfer) -> BodyDestination
}

/// The destinations of one response body: the response's own buffer, and optionally the `tee` callback. Both are fed
/// from the same stream, so neither receives data while the transfer is paused.
package struct BodyDestination {
  /// How much of the body is kept in the response's own buffer.
  package var use: HTTPClientRequest.BodyUse
  /// A callback that receives every chunk of the body, even if `use` says not to keep the body. The callback may pause
  /// or cancel the transfer.
  package var tee: (([UInt8]) -> Void)?
  /// Whether to decompress the body even if the request did not ask for compression.
  package var decompresses = false

  package init(_ use: HTTPClientRequest.BodyUse) { self.use = use }
}
