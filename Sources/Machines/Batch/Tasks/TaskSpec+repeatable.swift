import Fetch
package import JSON

extension TaskSpec {
  /// Whether a task of this type is safe to run again when it is unknown whether an earlier attempt took effect. HTTP
  /// requests are repeatable if their method is idempotent according to RFC 9110, section 9.2.2.
  ///
  /// - Returns: nil for a user-defined task type, because only the nodes know whether such a type is repeatable.
  package static func isRepeatable(type: String, args: JSONValue?) -> Bool? {
    switch type {
    case "echo", "sleep", "fail": true
    default: FetchOutline(type: type, args: args)?.isRepeatable
    }
  }
}
