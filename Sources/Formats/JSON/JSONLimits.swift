/// Limits of the JSON parser, which keep malicious input from overflowing the stack and crashing the process.
package enum JSONLimits {
  /// The maximum nesting depth of arrays and objects. A task's arguments are sent inside an envelope that adds up to
  /// three levels, so the limit leaves headroom for parsing the wrapped value again.
  package static let depth = 256
}
