/// A delegate that chooses the destination of the final response's body when the head arrives.
package protocol BodySink {
  /// Returns the destinations of the body. It may pause or cancel the transfer. It is not called for a status that
  /// matches the request's `isError`.
  func route(_ head: HTTPClientResponse.Head, of transfer: HTTPTransfer) -> BodyRoute
}

/// The destinations of one response body. They share one stream, so backpressure from either pauses both.
package struct BodyRoute {
  /// How much of the body the response keeps in memory.
  package var use: HTTPClientRequest.BodyUse
  /// A callback that receives every chunk, regardless of what `use` keeps. It may pause or cancel the transfer.
  package var tee: (([UInt8]) -> Void)?
  /// Whether to decompress the body even if the request did not ask for compression.
  package var decompresses = false

  package init(_ use: HTTPClientRequest.BodyUse) { self.use = use }
}
