import Flow
package import JSON
import Messages

/// The task types that send HTTP requests through the fetch pipeline: `http` sends one request, and `flow` runs several
/// steps.
package enum FetchKind: Sendable {
  case http, flow

  package init?(type: String?) {
    if type == "http" { self = .http } else if type == "flow" { self = .flow } else { return nil }
  }

  package init?(task: JSONValue) { self.init(type: task["task"]?.string) }

  /// The host of a task's first request. A task with `"key":"@host"` is rate limited under this name. A task of any
  /// type may have `url`.
  package static func host(type: String, args: JSONValue?) -> String? {
    let url = FetchKind(type: type) == .flow ? FlowOutline(args).firstURL : args?["url"]?.string
    return url.flatMap { URLDestination($0)?.name }
  }
}
