/// Limits of the JSON parser, which keep malicious input from overflowing the stack and crashing the process.
package enum JSONLimits {
  /// The default maximum nesting depth of arrays and objects. Code that embeds a value in other JSON, such as a task's
  /// arguments in a message, allows for the extra levels by deriving its own limit from this one.
  package static let depth = 256
}
