import Flow
package import JSON
import Messages

/// The host of a task's first request: what `"key":"@host"` stands for.
package enum FirstURL {
  package static func host(type: String, args: JSONValue?) -> String? {
    (type == "flow" ? FlowOutline(args).firstURL : args?["url"]?.string).flatMap(host(ofURL:))
  }

  static func host(ofURL url: String) -> String? { URLDestination(url)?.name }
}
