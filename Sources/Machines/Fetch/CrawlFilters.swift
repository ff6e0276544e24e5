import Crawl
package import JSON
import Messages

/// Separates the options that may change while a crawl is unfinished from those that define it.
package struct CrawlFilters {
  private static let names = ["within", "exclude", "depth", "max_pages", "check_external"]

  /// The members to replace in the batch's context.
  package let context: JSONValue
  /// Includes the origins, because only the first task reads their robots.txt.
  package let rest: JSONValue

  /// Nil unless these `http` arguments start a crawl.
  package init?(_ args: JSONValue) {
    guard let crawl = args["crawl"], let url = args["url"],
      case .seed(let seed) = try? CrawlArgument(Argument(crawl, at: "/crawl"), url: Argument(url, at: "/url"))
    else { return nil }
    let pace = CrawlPlan.Pace()
    let plan = CrawlPlan(id: seed.id, options: seed.options, sites: [], pace: pace, year: 0, revision: .second).json
    context = .object { context in
      for name in Self.names { context.member(name, plan[name] ?? .null) }
      context.member("amended", true)
    }
    rest = .object { rest in
      // `list_links` is a choice of output.
      crawl.forEachMember {
        if !Self.names.contains($0.string), $0.string != "list_links" { rest.member($0.string, $1) }
      }
      rest.member("origins", seed.origins)
    }
  }
}
