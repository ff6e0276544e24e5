/// Which of each other's words a coordinator and a node understand. Whoever hears more than it knows passes it over,
/// and whoever speaks to a lower version leaves out what that would refuse. Both sides of the first release say nothing
/// of a version: 1. What a coordinator asks of a node is the same in all versions, so that it need not know the node's.
///
/// - 2: a node tells of tasks that it holds and has not begun, of its narrow places and repeatable types, and of a
///   newer epoch in a field of its own.
package enum MessageVersion {
  package static let current = 3
  /// The parameter and the member under which it is told.
  package static let name = "messages"
}
