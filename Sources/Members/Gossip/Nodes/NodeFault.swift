/// What a coordinator has learned about a node from the failures of its tasks.
package struct NodeFault: Sendable {
  /// The cause of its ejection.
  package var ejection: String?
  /// What else is wrong, with the fix.
  package var impairment: String?

  package init() {}

  var isEjected: Bool { ejection != nil }

  var problem: String {
    let ejected = ejection.map {
      "ejected after failing to connect while other nodes succeeded (\($0)). If that host is up, check the node's "
        + "DNS, routes and CA certificates. A successful probe task or a restart restores it"
    }
    return [ejected, impairment].compactMap(\.self).joined(separator: ". Also, ")
  }
}
