import JSON

/// Buffers the output rows of each result (a page) in a temporary file, and reads them back grouped by listing. A
/// listing is the series of pages of one paginated request.
///
/// Pages of concurrent listings arrive interleaved: A1 B1 A2 B2 is read back as A1 A2 B1 B2. To that end, each listing
/// gets a rank when its first page arrives, and pages are read by rank, then in order of arrival.
struct PageSpool {
  /// Has three lines for each page: the task's `meta`, the members to add to each row, and the array of rows.
  private let file = LineFile()
  /// The byte ranges of the file, each with the rank of its pages. Consecutive pages of one rank share a range, so
  /// memory grows only if listings are interleaved.
  private var extents: [(rank: Int, bytes: Range<Int>)] = []
  /// The rank of each listing whose last page has not arrived yet.
  private var openRanks: [String: Int] = [:]
  private var lastRank = 0
  /// The listing that most recently got `lastRank`; nil for a page without a listing.
  private var lastListing: String?

  mutating func append(_ page: PageReader.Page) throws(JobError) {
    let rank = page.listing.flatMap { openRanks[$0] } ?? nextRank(for: page.listing)
    if let listing = page.listing { openRanks[listing] = page.isLast ? nil : rank }
    let start = file.byteCount
    for line in [page.meta ?? .null, page.shared, page.rows] { try file.append(line.bytes) }
    if let last = extents.last, last.rank == rank {
      extents[extents.count - 1].bytes = last.bytes.lowerBound..<file.byteCount
    } else {
      extents.append((rank, start..<file.byteCount))
    }
  }

  func forEach(_ body: (_ rows: JSONValue, _ shared: JSONValue, _ meta: JSONValue) -> Void) throws(JobError) {
    for extent in extents.sorted(by: { ($0.rank, $0.bytes.lowerBound) < ($1.rank, $1.bytes.lowerBound) }) {
      let reader = LineFile.Reader(file, bytes: extent.bytes)
      func next() throws(JobError) -> JSONValue? { try reader.nextLine().map { JSONValue(trusted: $0) } }
      while let meta = try next(), let shared = try next(), let rows = try next() { body(rows, shared, meta) }
    }
  }

  /// Returns the rank for a new listing, or for a page without one. The last rank is reused if its listing has ended,
  /// because no later page can then belong before this one.
  private mutating func nextRank(for listing: String?) -> Int {
    if let lastListing, openRanks[lastListing] != nil { lastRank += 1 }
    lastListing = listing
    return lastRank
  }
}
