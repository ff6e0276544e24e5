package import Clockwork
import JSON

/// What a node has seen from the coordinators with one identity: the body of `GET /claims`.
package struct ClaimRecord: Sendable, Equatable {
  package static let maxBytes = 128 << 10

  /// Nil if the node has seen none of them.
  package var holder: ClaimHolder?
  /// Changes with the holder and with `durableBytes`. A claim names it, and fails if it has changed.
  package var revision = 0
  /// By batch, the greatest length of its results log that the holder has reported as durable.
  package var durableBytes: [UUIDv7: Int] = [:]
  /// The holder has responded to a probe just now.
  package var isActive = false

  package init() {}

  package init?(_ body: [UInt8]) {
    guard let value = try? JSONValue.parse(body), let revision = value["revision"]?.int, revision >= 0 else {
      return nil
    }
    (self.revision, isActive) = (revision, value["active"]?.bool ?? false)
    holder = value["epoch"]?.int.map {
      ClaimHolder(epoch: $0, token: value["term"]?.string.flatMap { UInt64($0, radix: 16) })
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
      object.member("term", ifPresent: holder?.token.map { String($0, radix: 16) })
      object.member("revision", revision)
      object.member("active", isActive)
      object.object("durable_bytes") { lengths in
        for (batch, length) in durableBytes.sorted(by: { $0.key < $1.key }) { lengths.member(batch.text, length) }
      }
    }
    return writer.bytes
  }
}
