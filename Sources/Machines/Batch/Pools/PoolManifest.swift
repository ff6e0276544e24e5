package import Clockwork
import JSON

/// The identity and settings of a pool (a collection of input values from which tasks are built), as stored in the
/// pool's log.
package struct PoolManifest: Sendable, Equatable {
  package var id: UUIDv7
  package var name: String
  package var createdAt: Timestamp
  /// Whether the pool's items are single-use or reusable.
  package var use: Pool.Use

  package init(id: UUIDv7, name: String, createdAt: Timestamp, use: Pool.Use) {
    self.id = id
    self.name = name
    self.createdAt = createdAt
    self.use = use
  }

  /// Decodes a manifest. Returns nil if the bytes are not a valid manifest.
  package init?(_ bytes: ArraySlice<UInt8>) {
    guard let json = try? JSONValue.parse(bytes), let id = json["id"]?.string.flatMap({ UUIDv7($0) }),
      let name = json["name"]?.string, let created = json["created_ms"]?.int
    else { return nil }
    // `reuse` is absent if no mode has been chosen, 0 for single-use items, and otherwise the number of tasks that can
    // hold an item at the same time.
    let use: Pool.Use =
      switch json["reuse"]?.int {
      case nil: .undecided
      case 0?: .once
      case let maxLoans?: .lent(maxLoans)
      }
    self.init(id: id, name: name, createdAt: Timestamp(milliseconds: Int64(created)), use: use)
  }

  package var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("id", id.text)
      $0.member("name", name)
      $0.member("created_ms", createdAt.milliseconds)
      switch use {
      case .undecided: break
      case .once: $0.member("reuse", 0)
      case .lent(let maxLoans): $0.member("reuse", maxLoans)
      }
    }
    return writer.bytes
  }
}
