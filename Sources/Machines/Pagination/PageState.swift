import JSON

/// What a page's task knows of the pages before it: `next.state` in its arguments.
struct PageState: Sendable {
  /// Sums of these cannot overflow.
  static let counts = 0...(1 << 48)

  /// From 1.
  var number = 1
  /// Shared by all pages that follow from one first page.
  var listing: UInt64 = 0
  /// The stored URL, cursor or count that requests this page.
  var position: JSONValue?
  /// Why this page cannot be requested. The previous page keeps its result, and this one fails.
  var problem: String?
  /// Hashes of the first page's positions and of the latest ones.
  var visited: [UInt64] = []
  /// Hashes of the first page's content and of the previous one's.
  var contents: [UInt64] = []
  /// Of the previous page; nil if it had no array.
  var rowCount: Int?
  /// How many pages in a row were empty.
  var emptyPages = 0
  var tally = ListingTally()
  /// Whether the first page has set a cookie.
  var hasCookies = false
  /// The previous page, if it linked to this one; stored like `position`.
  var referrer: String?
}

extension PageState {
  init?(json: JSONValue) {
    func hash(_ value: JSONValue?) -> UInt64? { value?.string.flatMap { UInt64($0, radix: 16) } }
    func count(_ name: String) -> Int? { json[name]?.int.flatMap { Self.counts.contains($0) ? $0 : nil } }
    guard let number = count("page"), number > 1, let listing = hash(json["listing"]) else { return nil }
    self.init(
      number: number, listing: listing, position: json["position"], problem: json["problem"]?.string,
      visited: json["visited"]?.elements?.compactMap(hash) ?? [],
      contents: json["contents"]?.elements?.compactMap(hash) ?? [], rowCount: count("rows"),
      emptyPages: count("empty") ?? 0, tally: ListingTally(json: json["tally"] ?? .null),
      hasCookies: json["cookies"]?.bool == true, referrer: json["referrer"]?.string)
    guard position != nil || problem != nil else { return nil }
  }

  var json: JSONValue {
    .object {
      $0.member("page", number)
      $0.member("listing", String(listing, radix: 16))
      $0.member("position", ifPresent: position)
      $0.member("problem", ifPresent: problem)
      $0.member("visited", visited.map { String($0, radix: 16) })
      $0.member("contents", contents.map { String($0, radix: 16) })
      $0.member("rows", ifPresent: rowCount)
      $0.member("empty", emptyPages)
      $0.member("tally", tally.json)
      if hasCookies { $0.member("cookies", true) }
      $0.member("referrer", ifPresent: referrer)
    }
  }
}
