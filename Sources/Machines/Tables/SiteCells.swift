package import JSON

/// Stores the cells of an input row in a task's `meta`, for a crawl in which each row is a site. The `meta` of each of
/// the site's pages holds these cells along with the crawl's own members, such as `depth`.
///
/// A cell's key is its column heading. If the crawl uses that name, the key gets a prefix, as in `row.site`.
package enum SiteCells {
  private static let crawlNames: Set = ["site", "depth", "referrer", "choice"]
  private static let prefix = "row."

  /// Returns the column heading for a key of `meta`, or nil if the key is one of the crawl's own members.
  package static func heading(ofKey key: String) -> String? {
    crawlNames.contains(key) ? nil : String(key.trimmingPrefix(prefix))
  }

  /// Extracts the cells from `meta`, as an object keyed by heading.
  package static func cells(in meta: JSONValue?) -> JSONValue {
    .object { cells in
      meta?.forEachMember { key, value in if let name = heading(ofKey: key.string) { cells.member(name, value) } }
    }
  }

  /// Returns the crawl's own members of `meta`, followed by `cells`. All other members are dropped.
  package static func meta(_ meta: JSONValue?, with cells: JSONValue) -> JSONValue {
    .object { object in
      meta?.forEachMember { if crawlNames.contains($0.string) { object.member($0, $1) } }
      cells.forEachMember { key, value in
        let isTaken = crawlNames.contains(key.string) || key.string.hasPrefix(prefix)
        object.member(isTaken ? prefix + key.string : key.string, value)
      }
    }
  }
}
