/// The size and range limits for a submitted task and its fields.
package enum TaskLimits {
  /// The maximum size of one task's JSON.
  package static let bytes = 1 << 20
  package static let attempts = 1...1_000
  package static let priority = -100...100
  /// The maximum timeout, deadline or delay: 30 days.
  package static let timeoutSeconds = 2_592_000.0
  /// The maximum number of node tags that a task may require.
  package static let tags = 16
  /// The maximum length of a task type name, tag name or tag value, in UTF-8 bytes.
  package static let nameBytes = 256
  /// The maximum length of a task's `key` (its rate limit key), in UTF-8 bytes.
  package static let keyBytes = 1_024
}
