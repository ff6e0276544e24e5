import JSON

/// The progress of a listing (the sequence of pages fetched from a paginated API). Each page is a separate task, which
/// receives this state from the previous page as `next.state` in its arguments.
struct PageState: Sendable {
  /// The range of valid counts, small enough that sums cannot overflow.
  static let validCounts = 0...(1 << 48)

  /// The page number, starting at 1.
  var number = 1
  /// The listing's ID, shared by all its pages.
  var listingID: UInt64 = 0
  /// The URL, cursor or counter value that requests this page.
  var position: JSONValue?
  /// The error message if this page cannot be requested. The previous page keeps its result, and this page's task
  /// fails.
  var errorMessage: String?
  /// Hashes of the `position` values of the first page and the latest pages, for detecting cycles.
  var positionHashes: [UInt64] = []
  /// Hashes of the content of the first page and the previous page, for detecting repeated pages.
  var contentHashes: [UInt64] = []
  /// The row count of the last page that had an array. Nil if no page had one.
  var rowCount: Int?
  /// How many pages in a row were empty.
  var emptyPages = 0
  /// The row and page counts so far, with the totals that the server announced.
  var tally = ListingTally()
  /// Whether the first page has set a cookie.
  var hasCookies = false
  /// The URL of the previous page, if it linked to this page. It is stored in the same form as `position`.
  var referrer: String?
}

extension PageState {
  init?(json: JSONValue) {
    func hash(_ value: JSONValue?) -> UInt64? { value?.string.flatMap { UInt64($0, radix: 16) } }
    func count(_ name: String) -> Int? { json[name]?.int.flatMap { Self.validCounts.contains($0) ? $0 : nil } }
    guard let number = count("page"), number > 1, let listing = hash(json["listing"]) else { return nil }
    self.init(
      number: number, listingID: listing, position: json["position"], errorMessage: json["problem"]?.string,
      positionHashes: json["visited"]?.elements?.compactMap(hash) ?? [],
      contentHashes: json["contents"]?.elements?.compactMap(hash) ?? [], rowCount: count("rows"),
      emptyPages: count("empty") ?? 0, tally: ListingTally(json: json["tally"] ?? .null),
      hasCookies: json["cookies"]?.bool == true, referrer: json["referrer"]?.string)
    guard position != nil || errorMessage != nil else { return nil }
  }

  var json: JSONValue {
    .object {
      $0.member("page", number)
      $0.member("listing", String(listingID, radix: 16))
      $0.member("position", ifPresent: position)
      $0.member("problem", ifPresent: errorMessage)
      $0.member("visited", positionHashes.map { String($0, radix: 16) })
      $0.member("contents", contentHashes.map { String($0, radix: 16) })
      $0.member("rows", ifPresent: rowCount)
      $0.member("empty", emptyPages)
      $0.member("tally", tally.json)
      if hasCookies { $0.member("cookies", true) }
      $0.member("referrer", ifPresent: referrer)
    }
  }
}
