/// The size and range limits for a submitted task and its fields.
package enum TaskLimits {
  /// The maximum size of one task's JSON.
  package static let maxBytes = 1 << 20
  package static let attemptsRange = 1...1_000
  package static let priorityRange = -100...100
  /// The timeout of an attempt if neither its task nor its type sets one.
  package static let defaultTimeout = Duration.seconds(60)
  /// The maximum timeout, deadline or delay: 30 days.
  package static let maxTimeoutSeconds = 2_592_000.0
  /// The maximum number of node tags that a task may require.
  package static let maxTags = 16
  /// The maximum length of a task type name, tag name or tag value, in UTF-8 bytes.
  package static let maxNameBytes = 256
  /// The maximum length of a task's `key` (its rate limit key), in UTF-8 bytes.
  package static let maxKeyBytes = 1_024
}
