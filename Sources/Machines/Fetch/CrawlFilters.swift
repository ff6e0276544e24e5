import Crawl
package import JSON
import Messages

/// Splits a crawl's options into the filters, which a rerun may change while the crawl is unfinished, and the options
/// that define the crawl.
package struct CrawlFilters {
  private static let names = ["within", "exclude", "depth", "max_pages", "check_external"]
  /// A rerun may change this option's value but not add the option, because a crawl that began without it has not
  /// counted the pages of each site.
  private static let siteQuota = "max_pages_per_site"

  /// The filters, as members to replace in the batch's context (data that all of its tasks share).
  package let context: JSONValue
  /// The options that define the crawl. They include the origins, because only the first task reads their robots.txt.
  package let definingOptions: JSONValue

  /// Nil unless these `http` arguments start a crawl.
  package init?(_ args: JSONValue) {
    guard let crawl = args["crawl"], let url = args["url"],
      case .seed(let seed) = try? CrawlArgument(Argument(crawl, at: "/crawl"), url: Argument(url, at: "/url"))
    else { return nil }
    // The plan serves only to serialize the options as a running crawl stores them, so its other values are dummies.
    let pace = CrawlPlan.RequestLimit()
    let plan = CrawlPlan(id: seed.id, options: seed.options, sites: [], requestLimit: pace, year: 0, revision: .second)
      .json
    context = .object { context in
      for name in Self.names { context.member(name, plan[name] ?? .null) }
      context.member(Self.siteQuota, ifPresent: plan[Self.siteQuota])
      context.member("amended", true)
    }
    definingOptions = .object { options in
      crawl.forEachMember { key, value in
        // `list_links` affects only the output.
        guard !Self.names.contains(key.string), key.string != "list_links" else { return }
        // Record only that the quota is present, because its value may change.
        options.member(key.string, key.string == Self.siteQuota ? .bool(true) : value)
      }
      options.member("origins", seed.origins)
    }
  }
}
