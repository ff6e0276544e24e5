package import HTTP

/// The coordinator process that holds the claim on a node. Among all processes that share one coordinator identity, the
/// node accepts requests only from the holder (fencing); see `ClaimTable`.
package struct ClaimHolder: Sendable, Equatable {
  /// The holder's generation number. Another process needs a higher epoch to replace the holder.
  package let epoch: Int
  /// A value that distinguishes processes with the same epoch, called `term` on the wire.
  package let token: UInt64

  package init(epoch: Int, token: UInt64) {
    self.epoch = epoch
    self.token = token
  }

  /// Parses the holder from the 409 response with which a node rejects a replaced coordinator. Returns nil for any
  /// other response.
  package init?(status: Int, headers: HTTPHeaders) {
    guard status == 409, let epoch = headers[ShardResponseHeader.epoch].flatMap({ Int($0) }),
      let token = headers[ShardResponseHeader.term].flatMap({ UInt64($0, radix: 16) })
    else { return nil }
    self.init(epoch: epoch, token: token)
  }
}
