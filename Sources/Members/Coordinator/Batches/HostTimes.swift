import Clockwork

/// The attempt durations and failures of a batch over the last 15 minutes, for the dashboard. It is a table with one
/// row per host and one column per 10 seconds.
///
/// The current column has a full histogram for each host. A finished column retains only counts and two quantiles, so
/// that thousands of batches can each have a table.
struct HostTimes {
  static let columns = 90
  static let columnLength: Duration = .seconds(10)
  /// The maximum number of hosts with their own row. Attempts at other hosts are only counted.
  private static let maxRows = 32
  /// The maximum number of rows that the dashboard shows.
  static let maxShownRows = 20

  /// The statistics of one host in one column, packed into 16 bytes because a batch may have thousands of cells.
  struct Cell {
    fileprivate let columnNumber: UInt32
    fileprivate let attempts: UInt32
    fileprivate let failed: UInt32
    fileprivate let medianBucket: UInt8
    fileprivate let p90Bucket: UInt8

    var column: Int { Int(columnNumber) }
    var count: Int { Int(attempts) }
    var failures: Int { Int(failed) }
    var median: Double { CoarseHistogram.midpoint(of: Int(medianBucket)) }
    var p90: Double { CoarseHistogram.midpoint(of: Int(p90Bucket)) }
  }

  /// The statistics of one host.
  struct Row {
    /// The hash of the host's name.
    let host: UInt64
    /// The index of one task for this host, from which the host's name can be looked up.
    let sampleIndex: Int
    /// The number of attempts in finished columns.
    fileprivate(set) var count = 0
    fileprivate(set) var cells: [Cell] = []
    /// The number of failures in the current column.
    fileprivate var failures = 0
  }

  static func column(at now: Instant) -> Int { Int(now.nanoseconds / columnLength.inNanoseconds) }
  static func end(ofColumn column: Int) -> Instant { Instant.zero + columnLength * (column + 1) }

  private(set) var rows: [Row] = []
  /// The `host` of each row, in a separate array for fast searching.
  private var hosts: [UInt64] = []
  /// A lookup table from eight bits of a host's hash to the first row with those bits. `.max` means that there is none.
  private var rowHints = Self.emptyRowHints
  /// The histograms of the current column: the `CoarseHistogram` buckets of each row, concatenated.
  private var currentBuckets: [UInt32] = []
  /// The number of the current column, counted from the clock's zero.
  private(set) var column = 0
  /// Attempts at hosts without a row.
  private(set) var otherHostAttempts = 0
  /// Attempts in the current column at hosts without a row. If there are any, `advance` frees rows for such hosts.
  private var othersInCurrentColumn = 0

  /// Makes `column` the current column. Call it before recording the attempts of that column.
  mutating func advance(to column: Int) {
    guard column > self.column else { return }
    let old = self.column
    self.column = column
    guard !rows.isEmpty else { return }
    for row in rows.indices { finishColumn(row, old) }
    if othersInCurrentColumn > 0 { dropLeastBusyRows() }
    othersInCurrentColumn = 0
  }

  private static let emptyRowHints = [UInt8](repeating: .max, count: 256)

  /// The index into `rowHints` for a host's hash.
  private static func bits(of host: UInt64) -> Int { Int(host >> 8 & 255) }

  /// Returns the index of the host's row, if it has one. This is a hot path, because it runs for every result in the
  /// cluster.
  private func row(of host: UInt64) -> Int? {
    let hint = Int(rowHints[Self.bits(of: host)])
    guard hint < hosts.count else { return nil }
    return hosts[hint] == host ? hint : hosts.firstIndex(of: host)
  }

  /// Records one attempt in the current column.
  ///
  /// - Parameters:
  ///   - bucket: the `CoarseHistogram` bucket of the attempt's duration.
  ///   - host: the hash of the host's name.
  ///   - index: the task's index.
  mutating func record(inBucket bucket: Int, at host: UInt64, by index: Int) {
    guard let row = row(of: host) ?? addRow(host, index) else {
      othersInCurrentColumn += 1
      otherHostAttempts += 1
      return
    }
    currentBuckets[row * CoarseHistogram.bucketCount + bucket] += 1
  }

  mutating func recordFailure(at host: UInt64) {
    if let row = row(of: host) { rows[row].failures += 1 }
  }

  private mutating func addRow(_ host: UInt64, _ index: Int) -> Int? {
    guard rows.count < Self.maxRows else { return nil }
    addRowHint(host, rows.count)
    rows.append(Row(host: host, sampleIndex: index))
    hosts.append(host)
    currentBuckets += Array(repeating: 0, count: CoarseHistogram.bucketCount)
    return rows.count - 1
  }

  /// Called when the batch has ended. Frees everything but the rows that are shown.
  mutating func end() {
    let shown = busiest.prefix(Self.maxShownRows)
    otherHostAttempts = others(excluding: shown)
    rows = Array(shown)
    hosts = []
    currentBuckets = []
    rowHints = Self.emptyRowHints
  }

  /// The memory that the rows of an ended batch use.
  var byteCount: Int {
    rows.reduce(0) { $0 + MemoryLayout<Row>.stride + $1.cells.capacity * MemoryLayout<Cell>.stride }
  }

  /// Discards the rows of an ended batch. Their attempts are still counted in `others`.
  mutating func forget() {
    otherHostAttempts = others(excluding: [])
    rows = []
  }

  private mutating func addRowHint(_ host: UInt64, _ row: Int) {
    if rowHints[Self.bits(of: host)] == .max { rowHints[Self.bits(of: host)] = UInt8(row) }
  }

  // MARK: Finished columns

  private func buckets(of row: Int) -> Range<Int> {
    row * CoarseHistogram.bucketCount..<(row + 1) * CoarseHistogram.bucketCount
  }

  /// Summarizes the row's histogram into a cell for the column `old`, and drops the cells that are too old to show.
  private mutating func finishColumn(_ row: Int, _ old: Int) {
    if let cell = cell(of: row, old) {
      rows[row].cells.append(cell)
      rows[row].count += cell.count
      for bucket in buckets(of: row) { currentBuckets[bucket] = 0 }
      rows[row].failures = 0
    }
    rows[row].cells.removeAll { $0.column <= column - Self.columns }
  }

  /// Summarizes the row's current histogram. Returns nil if it has no attempts.
  private func cell(of row: Int, _ column: Int) -> Cell? {
    guard !currentBuckets.isEmpty else { return nil }
    var times = CoarseHistogram()
    times.add(currentBuckets[buckets(of: row)])
    guard let median = times.bucket(at: 0.5), let p90 = times.bucket(at: 0.9) else { return nil }
    return Cell(
      columnNumber: UInt32(clamping: column), attempts: UInt32(clamping: times.count),
      failed: UInt32(clamping: rows[row].failures), medianBucket: UInt8(median), p90Bucket: UInt8(p90))
  }

  /// Drops the less busy half of the rows, so that hosts that had no row can get one.
  private mutating func dropLeastBusyRows() {
    let retained = rows.sorted { $0.count > $1.count }.prefix(Self.maxRows / 2)
    otherHostAttempts += rows.reduce(0) { $0 + $1.count } - retained.reduce(0) { $0 + $1.count }
    rows = Array(retained)
    hosts = rows.map(\.host)
    rowHints = Self.emptyRowHints
    for (row, host) in hosts.enumerated() { addRowHint(host, row) }
    currentBuckets = Array(repeating: 0, count: rows.count * CoarseHistogram.bucketCount)
  }

  // MARK: Display

  /// The rows, busiest first, each including its cell for the current column.
  var busiest: [Row] {
    rows.indices.map { index in
      var row = rows[index]
      guard let cell = cell(of: index, column) else { return row }
      row.cells.append(cell)
      row.count += cell.count
      return row
    }.sorted { $0.count > $1.count }
  }

  /// The number of attempts at all hosts except those in `shown`.
  func others(excluding shown: ArraySlice<Row>) -> Int {
    otherHostAttempts + busiest.reduce(0) { $0 + $1.count } - shown.reduce(0) { $0 + $1.count }
  }
}
