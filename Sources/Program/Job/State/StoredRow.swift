import Fetch
import Tables

/// The stored state of one input row of a job, or of one added task (a child task that a result created). A job is a
/// resumable command that sends a task for each row of an input file. A rerun compares the digests here with its input
/// to decide what to send.
struct StoredRow: Equatable, Sendable {
  enum Outcome: UInt8 {
    case pending, ok
    /// These three failures had no effect. `denied` is a 401 or 403, and an `invalid` task would fail again.
    case failed, denied, invalid
    /// A failure that may have taken effect.
    case failedAfterSending
    /// The request may have taken effect, but its response was lost.
    case unknown

    var isHarmlessFailure: Bool { self == .failed || self == .denied || self == .invalid }
  }

  struct Flags: OptionSet, Sendable {
    let rawValue: UInt16

    /// The row is for an added task.
    static var added: Flags { Flags(rawValue: 1) }
    /// To be sent although it has a result.
    static var queued: Flags { Flags(rawValue: 2) }
    /// The task is in the job's current batch.
    static var inRound: Flags { Flags(rawValue: 4) }
    /// The task may change something at the server.
    static var sideEffects: Flags { Flags(rawValue: 8) }
    /// The task is known to be unsafe to repeat.
    static var nonRepeatable: Flags { Flags(rawValue: 16) }
    /// Sent with an idempotency key.
    static var keyed: Flags { Flags(rawValue: 32) }
    /// Some request for the row may have taken effect. A resend that fails does not clear this flag.
    static var mayHaveActed: Flags { Flags(rawValue: 64) }
    /// The stored result may have a different `id` or `meta` than the row's current task.
    static var staleIDOrMeta: Flags { Flags(rawValue: 128) }
    /// The row's result is in a batch that the coordinator has lost.
    static var awaitsBatch: Flags { Flags(rawValue: 256) }
    /// The row counts as sent only because a lost batch may have sent it.
    static var presumedSent: Flags { Flags(rawValue: 512) }
    /// A crawled page whose input row was removed. It is neither sent nor written until the row returns.
    static var orphaned: Flags { Flags(rawValue: 1_024) }

    subscript(flag: Flags) -> Bool {
      get { contains(flag) }
      set { self = newValue ? union(flag) : subtracting(flag) }
    }
  }

  /// For an offset, position or index that the row lacks.
  static let absent = -1

  /// The digest of the row's id; zero without an id column.
  var id = Digest()
  /// The digest of the row's cells, or of its whole task in a file of tasks.
  var content = Digest()
  /// The digest of the request, without credentials and settings.
  var request = Digest()
  /// The digest of the files that the row uploads; zero if there are none or they are unknown.
  var files = Digest()
  /// A digest of the cells that ignores how a spreadsheet formats them.
  var normalized = NormalizedRow()
  /// How many times the row's idempotency key was replaced.
  var keyGeneration: UInt16 = 0
  /// The offset of the row's result in the job's results file.
  var resultOffset = Self.absent
  /// The offset of the request's text in the same file. For a crawled page without a result, that text has only the
  /// page's id and site.
  var requestOffset = Self.absent
  /// The row's index in the latest input.
  var position = Int32(Self.absent)
  /// The task's index in the batch that `sourceRound` and `batch` identify.
  var index = Int32(Self.absent)
  /// Identifies the batch from which a retry copies an added task, as an index into `JobRecord.sourceRounds` (the job's
  /// earlier batches).
  var sourceRound: UInt32 = 0
  /// Identifies the cluster's batch in which another client may retry this row's task, as a key of `JobRecord.batches`.
  /// 0 if there is none.
  var batch: UInt32 = 0
  /// A hash of the task's `id` and `meta` in the latest input.
  var idAndMetaHash: UInt32 = 0
  /// The earliest time at which the remote API can have seen the row's idempotency key, in Unix seconds.
  var keyedAt: UInt32 = 0
  var outcome = Outcome.pending
  /// What the remote API knows about the row's idempotency key.
  var keyState = KeyState.unused
  var flags = Flags()
  /// The parts of the response, such as status and body, that the task returns.
  var fetched = FetchPlan.ResponseParts()
  /// The 1-based index in `JobRecord.idColumns` of the column that gave the id; 0 for none.
  var idColumn: UInt8 = 0

  var isInOutput: Bool { position >= 0 || flags[.added] && !flags[.orphaned] }
  /// Whether the row succeeded or may have taken effect. Only an explicit `--resend` sends another request for such a
  /// row.
  var isBoundToRequest: Bool { outcome == .ok || flags[.mayHaveActed] }
  /// Whether the row still has to be sent, in this run or a later one.
  var isUnfinished: Bool { isInOutput && (outcome == .pending || flags[.queued]) }

  /// Whether the input row uploads the same files. A file whose content is unknown counts as unchanged.
  func hasFiles(of row: InputRow) -> Bool { files == row.files || files == Digest() || row.files == Digest() }

  func hasRequest(of row: InputRow) -> Bool { request == row.request && hasFiles(of: row) }

  /// Replaces a used idempotency key before a request is performed again. With the old key, the API would replay its
  /// earlier response.
  mutating func replaceSpentKey() {
    guard keyState == .spent else { return }
    keyGeneration = keyGeneration &+ 1
    keyState = .unused
    flags[.keyed] = false
  }

  /// Discards the row's result, once a lost batch has reappeared and can show whether the row was really sent.
  mutating func resetToUnsent() {
    outcome = .pending
    resultOffset = Self.absent
    keyState = .unused
    flags[.mayHaveActed] = false
  }

  /// Whether the row is to be sent in this run. `first` is the `--first` flag, which limits the run to that many rows
  /// from the start of the input. An added task has no position, and counts as the first row.
  func isDue(first: Int?) -> Bool { isUnfinished && max(0, Int(position)) < first ?? .max }
}

extension StoredRow {
  /// The on-disk form, in little-endian order. Format 2 has only `head`, which is why the
  /// high byte of `flags` is in `tail`. Offsets are stored plus one, so that `absent` becomes zero.
  typealias Words = (head: SIMD8<UInt64>, tail: SIMD4<UInt64>)

  var words: Words {
    func pair(_ low: UInt32, _ high: UInt32) -> UInt64 { UInt64(low) | UInt64(high) << 32 }
    // The upper half of the last word of `head` has one byte each for the outcome, the low flags, `fetched` and
    // `idColumn`. That of `tail` has the key state, the high flags, and two bytes of `keyGeneration`.
    let state = UInt32(outcome.rawValue) | UInt32(flags.rawValue & 0xff) << 8
    let head = SIMD8(
      id.bits, content.bits, request.bits, UInt64(resultOffset + 1), UInt64(requestOffset + 1),
      pair(UInt32(bitPattern: position), UInt32(bitPattern: index)), pair(sourceRound, idAndMetaHash),
      pair(keyedAt, state | UInt32(fetched.rawValue) << 16 | UInt32(idColumn) << 24))
    let keyAndFlags = UInt32(keyState.rawValue) | UInt32(flags.rawValue & 0xff00) | UInt32(keyGeneration) << 16
    return (head, SIMD4(files.bits, normalized.key, normalized.details, pair(batch, keyAndFlags)))
  }

  init?(_ words: Words) {
    // Reads the field that starts at `bit`. Its type determines its width.
    func field<Field: FixedWidthInteger>(_ word: UInt64, _ bit: Int) -> Field { Field(truncatingIfNeeded: word >> bit) }
    let (head, tail) = words
    guard let outcome = Outcome(rawValue: field(head[7], 32)), let result = Int(exactly: head[3]),
      let request = Int(exactly: head[4]), let key = KeyState(rawValue: field(tail[3], 32))
    else { return nil }
    let flags = Flags(rawValue: field(head[7], 40) & 0xff | field(tail[3], 32) & 0xff00)
    self.init(
      id: Digest(bits: head[0]), content: Digest(bits: head[1]), request: Digest(bits: head[2]),
      files: Digest(bits: tail[0]), normalized: NormalizedRow(key: tail[1], details: tail[2]),
      keyGeneration: field(tail[3], 48), resultOffset: result - 1, requestOffset: request - 1,
      position: field(head[5], 0), index: field(head[5], 32), sourceRound: field(head[6], 0), batch: field(tail[3], 0),
      idAndMetaHash: field(head[6], 32),
      keyedAt: field(head[7], 0), outcome: outcome, keyState: key, flags: flags,
      fetched: FetchPlan.ResponseParts(rawValue: field(head[7], 48)), idColumn: field(head[7], 56))
  }
}
