import Fetch
package import JSON

extension TaskSpec {
  /// May a task of this type run again when nobody knows whether it took effect? The methods are those that RFC 9110,
  /// section 9.2.2, calls idempotent. Of a type that the cluster's users made the nodes know it: nil.
  package static func isRepeatable(type: String, args: JSONValue?) -> Bool? {
    switch type {
    case "echo", "sleep", "fail": true
    default: FetchOutline(type: type, args: args)?.isRepeatable
    }
  }
}
