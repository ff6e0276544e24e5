package import JSON

/// The cells of a row in the `meta` of its site's pages, next to the members that the crawl keeps there.
///
/// A cell's key is its heading. If the crawl uses that name, the key gets a prefix, as in `row.site`.
package enum SiteCells {
  private static let crawlNames: Set = ["site", "depth", "referrer", "choice"]
  private static let prefix = "row."

  /// Nil for a member of the crawl.
  package static func heading(ofKey key: String) -> String? {
    crawlNames.contains(key) ? nil : String(key.trimmingPrefix(prefix))
  }

  /// An object of the cells under their headings.
  package static func cells(in meta: JSONValue?) -> JSONValue {
    .object { cells in
      meta?.forEachMember { key, value in if let name = heading(ofKey: key.string) { cells.member(name, value) } }
    }
  }

  /// The crawl's members of `meta`, followed by these cells in place of any others.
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
