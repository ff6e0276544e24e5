import HTTP
package import JSON
import Messages

/// Decides whether a crawl acts as a logged-in user. The command, the coordinator and the node must agree on that.
package enum CrawlCredentials {
  /// - Parameter arguments: the arguments of an `http` task with `crawl`.
  package static func arePresent(in arguments: JSONValue) -> Bool {
    var hasCredentials = false
    arguments.forEachMember { key, value in
      switch key {
      case "auth", "client_cert": hasCredentials = hasCredentials || !value.isNull
      case "cookies": hasCredentials = hasCredentials || value.kind == .string
      case "headers":
        value.forEachMember { name, _ in hasCredentials = hasCredentials || Sensitivity(header: name.string) != .public
        }
      case "crawl" where value.kind == .object:
        hasCredentials = hasCredentials || mayContainAPIKey(arguments["url"]?.string)
      default: break
      }
    }
    return hasCredentials
  }

  private static func mayContainAPIKey(_ url: String?) -> Bool {
    url.flatMap { ParsedURL($0) }.map(Sensitivity.mayContainAPIKey) == true
  }
}
