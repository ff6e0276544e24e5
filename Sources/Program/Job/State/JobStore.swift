import JSON
import Loop

/// Reads and writes a job's state directory, `OUTPUT.ignareo/`. The lock on the output file keeps other commands out of
/// it. The ledger is the job's record plus its rows, a round is one batch of the job, and "embedded" means in-process.
///
///     job.json           the `JobRecord`, and which files count; replacing it commits a change
///     rows-N             the `StoredRow`s
///     results-N.ndjson   results and requests, appended
///     attempts-N         the embedded node's log of round N
///     received-N         the `ReceivedResults` of round N
///     journal-N/         the embedded coordinator's, while a round is open or results have added tasks
///
/// Guarded by: the task that runs the job.
final class JobStore {
  private static let format = 3
  /// The name prefixes of the files that this type manages. `prune` deletes no other files.
  private static let prefixes = ["job.json", "rows-", "results-", "attempts-", "received-", "journal-"]
  /// The number of rows that are read or written at once. They fit into one chunk of a `LineFile`.
  private static let rowsPerPiece = 2_048

  let path: String
  /// The N in `rows-N`. Each commit writes a new file.
  private var generation = 0
  /// The checksum of the rows file.
  private var checksum = Digest()
  /// The N in `results-N.ndjson`.
  private var resultsNumber = 0
  /// The committed length of the results file. Any later bytes are discarded.
  private var resultsBytes = 0
  private var openResults: LineFile?
  /// The files that the committed record needs; nil if they are unknown, or if the state has an older release's format.
  private var neededFiles: [String]?

  init(path: String) { self.path = path }

  // The paths of the embedded coordinator's journal, and of the current round's attempt log and local copy of results.
  func journal(of record: JobRecord) -> String { "\(path)/\(record.journal)" }
  func attempts(of record: JobRecord) -> String { "\(path)/attempts-\(record.roundCount)" }
  func received(of record: JobRecord) -> String { "\(path)/received-\(record.roundCount)" }
  private var rowsPath: String { "\(path)/rows-\(generation)" }
  private var resultsPath: String { "\(path)/results-\(resultsNumber).ndjson" }

  private var corruption: JobError { JobError("\(path) is corrupt or of a newer version; \(JobError.freshAdvice)") }

  /// Returns the results file. The first call opens it, and creates the state directory if necessary.
  func results() throws(JobError) -> LineFile {
    if let openResults { return openResults }
    do { try Directory.create(path) } catch { throw JobError(FileError("create \(path)", code: error.code)) }
    // Sync the parent directory, or a power failure could lose the record of which requests were sent. As with
    // `job.json`, a directory that cannot be synced does not stop the job.
    try? Directory.syncParent(of: path)
    let file = try LineFile(path: resultsPath, length: resultsBytes)
    openResults = file
    return file
  }

  // MARK: Reading

  /// The parsed `job.json`; nil if the file does not exist.
  private func manifest() throws(JobError) -> JSONValue? {
    do {
      return try File.contentsIfExists(at: "\(path)/job.json", limit: 64 << 20).map { try JSONValue.parse($0) }
    } catch {
      throw (error as? FileError).map(JobError.init) ?? corruption
    }
  }

  /// The stored record, or nil if it is missing or unreadable. For a job that is about to be discarded.
  func readableRecord() -> JobRecord? { (try? manifest()).flatMap { JobRecord($0) ?? Format1State($0)?.record } }

  /// Loads the ledger, and changes nothing on disk.
  ///
  /// - Parameter input: identifies the rows if an older release stored the job.
  func load(for input: JobInput) throws(JobError) -> JobLedger? {
    guard let json = try manifest() else { return nil }
    if let state = Format1State(json) {
      resultsNumber = state.resultsNumber ?? 0
      if state.resultsNumber != nil { openResults = try LineFile(path: resultsPath) }
      return try state.ledger(for: input, results: openResults)
    }
    let isFormat2 = json["format"]?.int == Format2Rows.format
    guard isFormat2 || json["format"]?.int == Self.format, let record = JobRecord(json),
      let sum = Digest(json: json["checksum"]),
      let rowsNumber = json["rows"]?.integer(as: UInt32.self), let results = json["results"]?.int,
      let bytes = json["results_bytes"]?.int
    else { throw corruption }
    generation = Int(rowsNumber)
    checksum = sum
    resultsNumber = results
    resultsBytes = bytes
    let decode = { (words: StoredRow.Words) in StoredRow(words) }
    let rows =
      isFormat2
      ? try readRows(spareCapacity: input.count, Format2Rows.row) : try readRows(spareCapacity: input.count, decode)
    neededFiles = isFormat2 ? nil : files(of: record)
    return JobLedger(record: record, rows: rows)
  }

  /// Reads the rows file and verifies its checksum.
  ///
  /// - Parameters:
  ///   - spareCapacity: capacity for new rows, which takes no memory until it is used.
  ///   - decode: converts a row's stored form, and returns nil if that is invalid.
  private func readRows<Words: BitwiseCopyable>(spareCapacity: Int, _ decode: (Words) -> StoredRow?) throws(JobError)
    -> [StoredRow]
  {
    let file = try LineFile(path: rowsPath)
    let rowBytes = MemoryLayout<Words>.size
    var rows = [StoredRow]()
    var sum = Digest()
    rows.reserveCapacity(file.byteCount / rowBytes + spareCapacity)
    for start in stride(from: 0, to: file.byteCount, by: Self.rowsPerPiece * rowBytes) {
      let piece = try LineFile.Reader(file, bytes: start..<start + Self.rowsPerPiece * rowBytes).nextPiece() ?? []
      for offset in stride(from: 0, through: piece.count - rowBytes, by: rowBytes) {
        let words = piece.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: offset, as: Words.self) }
        guard let row = decode(words) else { throw corruption }
        rows.append(row)
      }
      sum = Self.checksum(of: piece, after: sum)
    }
    guard sum == checksum else { throw corruption }
    return rows
  }

  private static func checksum(of bytes: [UInt8], after sum: Digest) -> Digest {
    bytes.withUnsafeBytes { $0.bindMemory(to: UInt64.self).reduce(sum) { $0.appending(Digest(bits: $1)) } }
  }

  // MARK: Writing

  /// Stores the ledger atomically: syncs the results, writes the rows to a new file, and then replaces `job.json`.
  func commit(_ ledger: JobLedger) throws(JobError) {
    let results = try results()
    let oldRows = rowsPath
    if results.byteCount != resultsBytes { try results.sync() }
    generation = generation + 1
    checksum = Digest()
    resultsBytes = results.byteCount
    neededFiles = nil
    try? Directory.removeFile(rowsPath)
    let file = try LineFile(path: rowsPath, length: 0)
    for start in stride(from: 0, to: ledger.rows.count, by: Self.rowsPerPiece) {
      let piece = ledger.rows[start...].prefix(Self.rowsPerPiece).map(\.words).withUnsafeBytes { Array($0) }
      checksum = Self.checksum(of: piece, after: checksum)
      try file.append(piece: piece)
    }
    try file.sync()
    try write(ledger.record)
    try? Directory.removeFile(oldRows)
  }

  /// Commits the record without rewriting the rows, unless the state on disk is missing or has an older format. The
  /// ledger's rows must be unchanged since the last load or commit.
  func commitRecord(of ledger: JobLedger) throws(JobError) {
    if neededFiles == nil { try commit(ledger) } else { try write(ledger.record) }
  }

  private func write(_ record: JobRecord) throws(JobError) {
    let json = JSONValue.object {
      $0.member("format", Self.format)
      record.write(into: &$0)
      $0.member("rows", generation)
      $0.member("checksum", checksum.text)
      $0.member("results", resultsNumber)
      $0.member("results_bytes", resultsBytes)
    }
    do { try AtomicFile.write(json.bytes + [0x0a], to: "\(path)/job.json") } catch {
      throw JobError("cannot store the job's state: \(error)")
    }
    neededFiles = files(of: record)
  }

  private func files(of record: JobRecord) -> [String] {
    ["\(path)/job.json", rowsPath, resultsPath]
      + (record.round == nil ? [] : [attempts(of: record), received(of: record)])
      + (record.round == nil && record.sourceRounds.isEmpty ? [] : [journal(of: record)])
  }

  /// Discards the job. Only `job.json` is deleted here, so that an interruption cannot leave a record whose files are
  /// missing. `prune` deletes the other files.
  func forget() {
    try? Directory.removeFile("\(path)/job.json")
    generation = 0
    resultsNumber = 0
    resultsBytes = 0
    openResults = nil
    neededFiles = []
  }

  /// Deletes the files that the committed record does not need.
  ///
  /// - Parameter journal: the path of an open journal, which must not be deleted.
  func prune(sparing journal: String? = nil) {
    guard var neededFiles else { return }
    if let journal { neededFiles.append(journal) }
    openResults?.truncate(to: resultsBytes)
    for name in (try? Directory.names(in: path)) ?? []
    where Self.prefixes.contains(where: name.hasPrefix) && !neededFiles.contains("\(path)/\(name)") {
      Directory.removeTree("\(path)/\(name)")
    }
    if neededFiles.isEmpty { try? Directory.removeEmpty(path) }
  }
}
