import JSON

/// Buffers pages of output rows in a temporary file, and returns them grouped by listing (the pages of one paginated
/// request). Listings are ordered by their first page.
///
/// Memory grows only with the pages of listings that are interleaved.
struct PageSpool {
  private let file = LineFile()
  /// Byte ranges of the file. The rank is the sort key, so ranges with a lower rank are returned first.
  private var extents: [(rank: Int, bytes: Range<Int>)] = []
  /// The ranks of the listings that expect more pages.
  private var ranks: [String: Int] = [:]
  private var lastRank = 0
  /// The listing that has `lastRank`. Once it has ended, the next one can share that rank.
  private var lastListing: String?

  mutating func append(_ page: PageReader.Page) throws(JobError) {
    let rank = page.listing.flatMap { ranks[$0] } ?? nextRank(for: page.listing)
    if let listing = page.listing { ranks[listing] = page.isLast ? nil : rank }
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

  private mutating func nextRank(for listing: String?) -> Int {
    if let lastListing, ranks[lastListing] != nil { lastRank += 1 }
    lastListing = listing
    return lastRank
  }
}
