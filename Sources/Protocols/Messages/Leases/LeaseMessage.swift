import JSON

/// The request and response body of `POST /leases`, with which a coordinator polls a node. A lease is the right to
/// start the tasks of a key, such as a host, that has a cluster-wide rate limit. Only one node at a time holds a key's
/// lease.
///
/// A session is a series of these messages between one coordinator and one node. Each side numbers its items (the
/// elements of `reports`, `orders` and `overrides`) within a session and retransmits them until they are acknowledged,
/// so the protocol tolerates lost, duplicated and reordered messages.
package struct LeaseMessage: Equatable, Sendable {
  package static let maxBytes = 8 << 20

  /// The session ID, chosen by the coordinator. A node responds with 0 if it does not know the session.
  package var session: Int
  /// The number of the peer's items that the sender has received: a cumulative acknowledgment.
  package var received = 0
  /// The number of items that the sender sent in this session before the first item in this message.
  package var offset = 0
  /// A timestamp from the node's clock, in milliseconds; 0 until the node has responded. Each request echoes the latest
  /// timestamp that the coordinator has received. The echo renews all of the node's leases, counting from that
  /// timestamp.
  package var nodeTimestamp = 0
  /// The node's lease requests and status updates, sent to the coordinator.
  package var reports: [LeaseReport] = []
  /// The coordinator's lease commands, sent to the node.
  package var orders: [LeaseOrder] = []
  /// Changes to the priority and limits of batches, sent to the node.
  package var overrides: [BatchOverride] = []

  package init(session: Int) { self.session = session }

  /// Returns nil if the bytes are not a valid message.
  package init?(_ bytes: [UInt8]) {
    guard let value = try? JSONValue.parse(bytes) else { return nil }
    let numbers = ["session", "received", "offset", "stamp"].compactMap { value[$0]?.int }
    guard numbers.count == 4, numbers.allSatisfy({ (0..<1 << 53).contains($0) }),
      let reports = Self.list(value["reports"], { LeaseRow($0)?.report }),
      let orders = Self.list(value["orders"], { LeaseRow($0)?.order }),
      let overrides = Self.list(value["overrides"], { BatchOverride($0) })
    else { return nil }
    session = numbers[0]
    received = numbers[1]
    offset = numbers[2]
    nodeTimestamp = numbers[3]
    self.reports = reports
    self.orders = orders
    self.overrides = overrides
  }

  private static func list<Item>(_ value: JSONValue?, _ parse: (JSONValue) -> Item?) -> [Item]? {
    guard let value else { return [] }
    guard let elements = value.elements else { return nil }
    let items = elements.compactMap(parse)
    return items.count == elements.count ? items : nil
  }

  package var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object { object in
      object.member("session", session)
      object.member("received", received)
      object.member("offset", offset)
      object.member("stamp", nodeTimestamp)
      if !reports.isEmpty { object.array("reports") { for report in reports { LeaseRow.write(report, into: &$0) } } }
      if !orders.isEmpty { object.array("orders") { for order in orders { LeaseRow.write(order, into: &$0) } } }
      if !overrides.isEmpty { object.array("overrides") { for override in overrides { override.write(into: &$0) } } }
    }
    return writer.bytes
  }
}
