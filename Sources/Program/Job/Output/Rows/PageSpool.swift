import JSON

/// Holds pages in a temporary file, and returns each listing's pages together, in the order of the first pages.
///
/// Memory grows only with the pages of listings that are interleaved.
struct PageSpool {
  private let file = LineFile()
  /// Runs of the file; those of a lower rank come first.
  private var extents: [(rank: Int, bytes: Range<Int>)] = []
  /// Of the listings that have more pages.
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
