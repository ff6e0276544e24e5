package import Clockwork

/// A node that does not respond, and that may still be running non-repeatable tasks of a batch.
package struct SilentNode: Sendable, Equatable {
  package let name: String
  package internal(set) var tasks: Int
  /// When the tasks end `unknown`, unless the node returns or is known to be gone before.
  package let until: Instant
  /// Whether the wait includes the extension that a node gives its tasks when their coordinator's process is gone.
  package let awaitsExtension: Bool
}
