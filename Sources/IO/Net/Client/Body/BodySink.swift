/// Decides at the head of the final response where its body goes.
package protocol BodySink {
  /// Not called for a status for which the request's `isError` holds. It may pause or cancel the transfer.
  func route(_ head: HTTPClientResponse.Head, of transfer: HTTPTransfer) -> BodyRoute
}

/// The receivers of one body. They share one stream, so backpressure from either pauses both.
package struct BodyRoute {
  /// What the response keeps in memory.
  package var use: HTTPClientRequest.BodyUse
  /// Also receives every piece, beyond what `use` keeps. It may pause or cancel the transfer.
  package var tee: (([UInt8]) -> Void)?
  /// Decompresses the body although the request did not ask for compression.
  package var decompresses = false

  package init(_ use: HTTPClientRequest.BodyUse) { self.use = use }
}
