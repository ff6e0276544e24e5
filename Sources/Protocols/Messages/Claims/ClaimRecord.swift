package import Clockwork
import JSON

/// A node's fencing state for one coordinator identity: the response body of `GET /claims`.
///
/// Several coordinator processes can share an identity, as after a restart or failover. A node accepts requests from
/// only one of them, the holder of the claim. A process reads this record before it tries to become the holder with a
/// `ClaimRequest`.
package struct ClaimRecord: Sendable, Equatable {
  /// The maximum size of the response body.
  package static let maxBytes = 128 << 10

  /// The current holder; nil if the node has seen no process with this identity.
  package var holder: ClaimHolder?
  /// A counter that changes whenever another process becomes the holder or `durableBytes` changes. A `ClaimRequest`
  /// includes the revision that its sender read, and fails if the revision has changed since (compare-and-swap).
  package var revision = 0
  /// The greatest length of each batch's results log (its stored task results) that the holder has reported as durable,
  /// by batch ID. A process that starts from a stale copy of the coordinator's data can be detected by its shorter
  /// logs.
  package var durableBytes: [UUIDv7: Int] = [:]
  /// Whether the holder responded to a liveness probe. The node sends a probe only if the request has `probe=true`;
  /// without a probe, the value is false.
  package var isHolderAlive = false

  package init() {}

  package init?(_ body: [UInt8]) {
    guard let value = try? JSONValue.parse(body), let revision = value["revision"]?.int, revision >= 0 else {
      return nil
    }
    self.revision = revision
    isHolderAlive = value["active"]?.bool ?? false
    if let epoch = value["epoch"]?.int, let token = value["term"]?.string.flatMap({ UInt64($0, radix: 16) }) {
      holder = ClaimHolder(epoch: epoch, token: token)
    }
    var lengths: [UUIDv7: Int] = [:]
    value["durable_bytes"]?.forEachMember { key, length in
      if let batch = UUIDv7(key.string) { lengths[batch] = length.int }
    }
    durableBytes = lengths
  }

  package var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object { object in
      object.member("epoch", ifPresent: holder?.epoch)
      object.member("term", ifPresent: holder.map { String($0.token, radix: 16) })
      object.member("revision", revision)
      object.member("active", isHolderAlive)
      object.object("durable_bytes") { lengths in
        for (batch, length) in durableBytes.sorted(by: { $0.key < $1.key }) { lengths.member(batch.text, length) }
      }
    }
    return writer.bytes
  }
}
