import Flow
package import JSON

extension TaskSpec {
  /// May a task of this type run again when nobody knows whether it took effect? The methods are those that RFC 9110,
  /// section 9.2.2, calls idempotent. Of a type that the cluster's users made the nodes know it: nil.
  package static func isRepeatable(type: String, args: JSONValue?) -> Bool? {
    switch type {
    case "echo", "sleep", "fail": true
    case "http": isIdempotent(method: args?["method"])
    case "flow": FlowOutline(args).isRepeatable
    default: nil
    }
  }

  private static func isIdempotent(method: JSONValue?) -> Bool {
    guard let method, !method.isNull else { return true }
    return ["GET", "HEAD", "OPTIONS", "PUT", "DELETE", "TRACE"].contains(method.string?.uppercased() ?? "")
  }
}
