import HTTP
import JSON

/// The pagination metadata that a response of a paginated API announces: totals, whether more pages follow, and the
/// next URL or cursor. APIs have no standard for this metadata, so it is detected under commonly used names.
///
/// The search covers only the objects that enclose the array of rows (the listed records), and metadata objects such as
/// `meta` within them. For example, `/user/total` does not describe the rows in `/orders`.
struct PageClaims {
  /// A member of the response's JSON, with its normalized name and its path from the root.
  private typealias Field = (name: String, path: [String], value: JSONValue)

  // All names are in the form that `normalized` returns.
  /// Flags that are true if more pages follow.
  private static let moreNames: Set = [
    "hasmore", "hasnext", "hasnextpage", "hasmorepages", "more", "moreresults", "morerecords", "istruncated",
  ]
  /// Flags that are true on the last page.
  private static let endNames: Set = ["islast", "islastpage", "last", "lastpage", "done", "endofstream"]
  private static let nextNames: Set = [
    "next", "nexturl", "nextlink", "nextpage", "nextpageurl", "nextcursor", "nexttoken", "nextpagetoken", "nextoffset",
    "nextrecordsurl", "odatanextlink",
  ]
  private static let totalNames = [
    "totalcount", "totalresults", "totalitems", "totalelements", "totalrecords", "totalentries", "numfound",
    "odatacount", "filteredtablerowscount",
  ]
  /// Some APIs use these names for the row count of a single page.
  private static let vagueTotalNames = ["total", "count"]
  /// Objects that hold pagination metadata.
  private static let containerNames: Set = [
    "meta", "metadata", "responsemetadata", "paging", "pagination", "page", "pages", "pageinfo", "info", "links",
  ]
  // Limits on how much of a response is searched.
  private static let maxFields = 400
  private static let depthLimit = 8

  /// Whether more pages follow, and the flag that says so.
  private(set) var more: (value: Bool, source: String)?
  /// The location of the response's next URL or cursor, for messages.
  private(set) var next: String?
  /// The next URL or cursor itself.
  private(set) var nextText = ""
  /// Whether the response indicates that another page precedes it.
  private(set) var hasPrevious = false
  /// The announced number of rows on all pages.
  private(set) var total: Int?
  /// Whether `total` may count only this page, because it came from one of `vagueTotalNames`.
  private(set) var isTotalVague = false
  /// The announced number of pages.
  private(set) var pageCount: Int?
  /// Whether the total or page count came from a header, and so cannot be a data field such as an invoice's total.
  private(set) var hasTotalHeader = false

  /// - Parameter range: the response's `Content-Range`, if it has an exact count of the rows on all pages.
  init(_ response: PageResponse, rows: PagePointer?, _ argument: NextArgument, range: ContentRange? = nil) {
    let fields = Self.fields(around: rows?.tokens ?? [], in: response.document)
    if !argument.runsBackward { readDirections(fields, response.headers["link"] ?? "") }
    switch argument.total {
    case .ignored: break
    case .at(let pointer): total = response.value(at: .body(pointer)).flatMap(Self.count)
    case .detected:
      // A total does not apply to an array nested in one row, or to sideloaded records such as JSON:API's `included`.
      guard rows?.tokens.contains(where: { Int($0) != nil || $0.hasPrefix("include") }) != true else { break }
      readTotals(fields, response.headers, range)
    }
  }

  /// Whether the pointer refers to a field that servers commonly use to mark the last page. A condition on such a field
  /// is not a limit of the user's own choosing.
  static func isFlag(_ pointer: PagePointer) -> Bool {
    moreNames.union(endNames).union(nextNames).contains(normalized(pointer.tokens.last ?? ""))
  }

  /// Lowercases a name and keeps only `a` to `z`, so that `has_more` and `hasMore` compare equal.
  static func normalized(_ name: String) -> String {
    String(decoding: name.utf8.prefix(40).map { $0 | 0x20 }.filter { $0 &- 0x61 < 26 }, as: UTF8.self)
  }

  /// Reads the flags and the links to the next and previous pages. `links` is the `Link` header.
  private mutating func readDirections(_ fields: [Field], _ links: String) {
    if let target = LinkHeader.target(of: "next", in: links) {
      next = "the Link header"
      nextText = target
    }
    hasPrevious = LinkHeader.target(of: "prev", in: links) != nil
    for (name, path, value) in fields {
      if let flag = value.bool {
        // Datasette has `"truncated":false` on every page of a table, so only true is meaningful.
        let meansMore = Self.moreNames.contains(name) || name == "truncated" && flag
        guard more == nil, meansMore || Self.endNames.contains(name) else { continue }
        // More pages follow if a flag such as `has_more` is true, or a flag such as `is_last` is false.
        more = (value: flag == meansMore, source: "\(JSONPointer(tokens: path)) is \(flag)")
      } else if Self.nextNames.contains(name), Self.isPosition(value), next == nil {
        next = "\(JSONPointer(tokens: path))"
        nextText = (value["href"] ?? value).string ?? value.text
      } else if name == "prev" || name == "previous", Self.isPosition(value) {
        hasPrevious = true
      }
    }
  }

  /// Detects `total` and `pageCount`. Headers take precedence over fields of the body.
  private mutating func readTotals(_ fields: [Field], _ headers: HTTPHeaders, _ range: ContentRange?) {
    func find(headers names: [String] = [], _ members: [String]) -> Int? {
      for name in names {
        if let count = headers[name].flatMap({ Self.count(.string($0)) }) {
          hasTotalHeader = true
          return count
        }
      }
      for name in members {
        for field in fields where field.name == name {
          if let count = Self.count(field.value) { return count }
        }
      }
      return nil
    }
    total = find(headers: ["x-total-count", "x-total", "x-wp-total"], Self.totalNames)
    if let range, !hasTotalHeader {
      total = range.total
      hasTotalHeader = true
      hasPrevious = hasPrevious || range.hasEarlierRows
    }
    if total == nil {
      total = find(Self.vagueTotalNames)
      isTotalVague = true
    }
    pageCount = find(headers: ["x-total-pages", "x-wp-totalpages"], ["totalpages", "lastpage"])
  }

  /// Whether the value identifies a page, as a URL, cursor or positive number does. `""`, 0 and -1 mean that there is
  /// no such page.
  private static func isPosition(_ value: JSONValue) -> Bool {
    (value["href"] ?? value).string.map { !["", "0", "-1"].contains($0) } ?? (value.int ?? 0 > 0)
  }

  /// Parses a total, which may be a number, a numeric string or an Elasticsearch object.
  private static func count(_ value: JSONValue) -> Int? {
    // Elasticsearch reports whether its total is exact.
    let number = value["relation"]?.isString("eq") == true ? value["value"] ?? .null : value
    return Int(number.string ?? number.text).flatMap { PageState.validCounts.contains($0) ? $0 : nil }
  }

  /// Returns the fields that may hold pagination metadata. The fields nearest to the rows come first.
  private static func fields(around rows: [String], in document: JSONValue?) -> [Field] {
    var fields = [Field]()
    var budget = maxFields
    func visit(_ object: JSONValue, at path: [String]) {
      var own: [Field] = []
      object.forEachMember { key, value in
        guard budget > 0, value.kind != .array else { return }
        budget -= 1
        let name = normalized(key.string)
        let inner = path + [key.string]
        own.append((name, inner, value))
        guard inner.count < depthLimit, rows.dropLast().starts(with: inner) || containerNames.contains(name) else {
          return
        }
        visit(value, at: inner)
      }
      fields += own
    }
    visit(document ?? .null, at: [])
    return fields
  }
}
