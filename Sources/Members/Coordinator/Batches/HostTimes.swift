import Clockwork

/// A batch's last quarter of an hour by host and ten seconds: how long attempts took there, and how many failed.
///
/// Each attempt is counted in the column that is being filled. Of those that are over two quantiles a host remain, so
/// that thousands of batches can have this.
struct HostTimes {
  static let columns = 90
  static let columnLength: Duration = .seconds(10)
  /// Hosts with figures of their own; what turns to others is only counted.
  private static let most = 32
  /// Of them those that are shown.
  static let shown = 20

  /// Ten seconds of a host, in 16 bytes: a batch may have thousands of them.
  struct Cell {
    fileprivate let columnNumber: UInt32
    fileprivate let attempts: UInt32
    fileprivate let failed: UInt32
    fileprivate let medianBucket: UInt8
    fileprivate let p90Bucket: UInt8

    var column: Int { Int(columnNumber) }
    var count: Int { Int(attempts) }
    var failures: Int { Int(failed) }
    var median: Double { RoughTimes.middle(of: Int(medianBucket)) }
    var p90: Double { RoughTimes.middle(of: Int(p90Bucket)) }
  }

  struct Row {
    /// The hash of the host's key.
    let host: UInt64
    /// A task that turned to it: it says what the host is called.
    let example: Int
    fileprivate(set) var count = 0
    fileprivate(set) var cells: [Cell] = []
    fileprivate var failures = 0
  }

  static func column(at now: Instant) -> Int { Int(now.nanoseconds / columnLength.inNanoseconds) }
  static func end(ofColumn column: Int) -> Instant { Instant.zero + columnLength * (column + 1) }

  private(set) var rows: [Row] = []
  /// Apart from the rows, so that it is searched quickly.
  private var hosts: [UInt64] = []
  /// By eight bits of a host, the row of the first one that has them: where there is none, no such host has a row.
  private var guesses = Self.noGuesses
  /// Of the column that is being filled, each row's buckets one behind the other.
  private var filling: [UInt32] = []
  private(set) var column = 0
  /// Attempts at hosts without a row.
  private(set) var others = 0
  private var othersNow = 0

  /// To be called before attempts of this column are recorded.
  mutating func turn(to column: Int) {
    guard column > self.column else { return }
    let old = self.column
    self.column = column
    guard !rows.isEmpty else { return }
    for row in rows.indices { close(row, old) }
    if othersNow > 0 { makeRoom() }
    othersNow = 0
  }

  private static let noGuesses = [UInt8](repeating: .max, count: 256)

  private static func bits(of host: UInt64) -> Int { Int(host >> 8 & 255) }

  /// This is done for every result of the cluster.
  private func row(of host: UInt64) -> Int? {
    let guess = Int(guesses[Self.bits(of: host)])
    guard guess < hosts.count else { return nil }
    return hosts[guess] == host ? guess : hosts.firstIndex(of: host)
  }

  /// - Parameters:
  ///   - bucket: of `RoughTimes`.
  ///   - index: the task's.
  mutating func record(inBucket bucket: Int, at host: UInt64, by index: Int) {
    guard let row = row(of: host) ?? begin(host, index) else {
      othersNow += 1
      others += 1
      return
    }
    filling[row * RoughTimes.bucketCount + bucket] += 1
  }

  mutating func noteFailure(at host: UInt64) {
    if let row = row(of: host) { rows[row].failures += 1 }
  }

  private mutating func begin(_ host: UInt64, _ index: Int) -> Int? {
    guard rows.count < Self.most else { return nil }
    noteGuess(host, rows.count)
    rows.append(Row(host: host, example: index))
    hosts.append(host)
    filling += Array(repeating: 0, count: RoughTimes.bucketCount)
    return rows.count - 1
  }

  /// No more comes: what is shown remains.
  mutating func end() {
    let shown = busiest.prefix(Self.shown)
    others = others(besides: shown)
    rows = Array(shown)
    (hosts, filling, guesses) = ([], [], Self.noGuesses)
  }

  /// Of an ended batch: what its rows take.
  var byteCount: Int {
    rows.reduce(0) { $0 + MemoryLayout<Row>.stride + $1.cells.capacity * MemoryLayout<Cell>.stride }
  }

  /// Of an ended batch: its attempts are counted still, and their hosts not told.
  mutating func forget() {
    others = others(besides: [])
    rows = []
  }

  private mutating func noteGuess(_ host: UInt64, _ row: Int) {
    if guesses[Self.bits(of: host)] == .max { guesses[Self.bits(of: host)] = UInt8(row) }
  }

  // MARK: Columns that are over

  private func buckets(of row: Int) -> Range<Int> {
    row * RoughTimes.bucketCount..<(row + 1) * RoughTimes.bucketCount
  }

  private mutating func close(_ row: Int, _ old: Int) {
    if let cell = cell(of: row, old) {
      rows[row].cells.append(cell)
      rows[row].count += cell.count
      for bucket in buckets(of: row) { filling[bucket] = 0 }
      rows[row].failures = 0
    }
    rows[row].cells.removeAll { $0.column <= column - Self.columns }
  }

  /// Nil where nothing ended.
  private func cell(of row: Int, _ column: Int) -> Cell? {
    guard !filling.isEmpty else { return nil }
    var times = RoughTimes()
    times.add(filling[buckets(of: row)])
    guard let median = times.bucket(at: 0.5), let p90 = times.bucket(at: 0.9) else { return nil }
    return Cell(
      columnNumber: UInt32(clamping: column), attempts: UInt32(clamping: times.count),
      failed: UInt32(clamping: rows[row].failures), medianBucket: UInt8(median), p90Bucket: UInt8(p90))
  }

  /// Others had no row: the lesser half of the rows is theirs from now on.
  private mutating func makeRoom() {
    let kept = rows.sorted { $0.count > $1.count }.prefix(Self.most / 2)
    others += rows.reduce(0) { $0 + $1.count } - kept.reduce(0) { $0 + $1.count }
    rows = Array(kept)
    hosts = rows.map(\.host)
    guesses = Self.noGuesses
    for (row, host) in hosts.enumerated() { noteGuess(host, row) }
    filling = Array(repeating: 0, count: rows.count * RoughTimes.bucketCount)
  }

  // MARK: What is shown

  /// The busiest first, each with its column that is being filled.
  var busiest: [Row] {
    rows.indices.map { index in
      var row = rows[index]
      guard let cell = cell(of: index, column) else { return row }
      row.cells.append(cell)
      row.count += cell.count
      return row
    }.sorted { $0.count > $1.count }
  }

  /// Attempts at all hosts but these.
  func others(besides shown: ArraySlice<Row>) -> Int {
    others + busiest.reduce(0) { $0 + $1.count } - shown.reduce(0) { $0 + $1.count }
  }
}
