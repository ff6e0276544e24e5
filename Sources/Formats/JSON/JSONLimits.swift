/// Limits of the JSON parser, which keep malicious input from overflowing the stack and crashing the process.
package enum JSONLimits {
  /// The default maximum nesting depth of arrays and objects.
  ///
  /// Wrapping a value in other JSON, such as a task's arguments in a message, adds levels. So that the wrapped value
  /// can still be parsed, code derives its own limit from this one: a lower limit for the value, or a higher one for
  /// the wrapper.
  package static let depth = 256
}
