/// The number of the protocol between a coordinator and a node.
///
/// Members work together only if their numbers are equal. Others share only gossip, `GET /status` and draining, so
/// those must stay readable across releases. A release that changes any other message raises the number once.
package enum MessageVersion {
  package static let current = 19
  /// The name of the query parameter and the JSON member that carry the number.
  package static let name = "messages"

  /// Explains to an operator why two members do not work together.
  ///
  /// - Parameters:
  ///   - peer: the other member, such as "the node", with its release and its number, if it has named them.
  ///   - role: that of this process.
  package static func mismatch(with peer: String, release: String?, number: Int?, as role: String) -> String {
    let other = release.map { "Ignareo \($0)" } ?? "another release"
    return "\(peer) runs \(other)\(number.map { " (protocol \($0))" } ?? ""), but this \(role) runs Ignareo "
      + "\(Release.version) (protocol \(current)). Upgrade the older one: all nodes first, and then the coordinators"
  }
}
