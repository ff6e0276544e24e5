/// The bounds of a task as its submitter writes it.
package enum TaskLimits {
  /// A task's own bytes.
  package static let bytes = 1 << 20
  package static let attempts = 1...1_000
  package static let priority = -100...100
  /// Thirty days.
  package static let timeoutSeconds = 2_592_000.0
  /// Tags that a task may want of its node.
  package static let tags = 16
  /// In bytes of UTF-8.
  package static let nameBytes = 256
  package static let keyBytes = 1_024
}
