import Flow
package import JSON
import Messages

/// The task types that go through the fetch pipeline.
package enum FetchKind: Sendable {
  case http, flow

  package init?(type: String?) {
    if type == "http" { self = .http } else if type == "flow" { self = .flow } else { return nil }
  }

  package init?(task: JSONValue) { self.init(type: task["task"]?.string) }

  /// The host of a task's first request, which `"key":"@host"` stands for. A task of any type may have `url`.
  package static func host(type: String, args: JSONValue?) -> String? {
    let url = FetchKind(type: type) == .flow ? FlowOutline(args).firstURL : args?["url"]?.string
    return url.flatMap { URLDestination($0)?.name }
  }
}
