import Fetch
import Tables

/// The stored state of one input row of a job, or of one added task (a child task that a result created). Its index in
/// the `JobLedger` never changes.
struct StoredRow: Equatable, Sendable {
  enum Outcome: UInt8 {
    case pending, ok
    /// These three failures had no effect. `denied` is a 401 or 403, and an `invalid` task would fail again.
    case failed, denied, invalid
    /// A failure that may have taken effect.
    case failedAfterSending
    case unknown

    var isHarmlessFailure: Bool { self == .failed || self == .denied || self == .invalid }
  }

  struct Flags: OptionSet, Sendable {
    let rawValue: UInt16

    static var added: Flags { Flags(rawValue: 1) }
    /// To be sent although it has a result.
    static var queued: Flags { Flags(rawValue: 2) }
    /// The task is in the job's current batch.
    static var inRound: Flags { Flags(rawValue: 4) }
    static var sideEffects: Flags { Flags(rawValue: 8) }
    static var nonRepeatable: Flags { Flags(rawValue: 16) }
    /// Sent with an idempotency key.
    static var keyed: Flags { Flags(rawValue: 32) }
    /// Some request for the row may have taken effect. A resend that fails does not clear this flag.
    static var mayHaveActed: Flags { Flags(rawValue: 64) }
    /// The stored result may have a different `id` or `meta` than the row's current task.
    static var staleEcho: Flags { Flags(rawValue: 128) }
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

  var id = Digest()
  var content = Digest()
  var request = Digest()
  /// The digest of the files that the row uploads; zero if there are none or they are unknown.
  var files = Digest()
  var normalized = NormalizedRow()
  /// How many times the row's idempotency key was replaced.
  var keyGeneration: UInt16 = 0
  /// This and `requestOffset` are offsets in the results file. For a crawled page without a result, the stored request
  /// is its `SiteRows.description`.
  var resultOffset = Self.absent
  var requestOffset = Self.absent
  /// The row's index in the latest input.
  var position = Int32(Self.absent)
  /// The task's index in the batch that `origin` and `batch` identify.
  var index = Int32(Self.absent)
  /// An index into `JobRecord.origins`.
  var origin: UInt32 = 0
  /// A key of `JobRecord.batches`; 0 if the batch is not tracked.
  var batch: UInt32 = 0
  /// A hash of the task's `id` and `meta` in the latest input.
  var echo: UInt32 = 0
  /// The earliest time at which the remote API can have seen the row's idempotency key, in Unix seconds.
  var keyedAt: UInt32 = 0
  var outcome = Outcome.pending
  var key = KeyState.unused
  var flags = Flags()
  var fetched = FetchPlan.Wants()
  /// The 1-based index in `JobRecord.idColumns` of the column that gave the id; 0 for none.
  var idColumn: UInt8 = 0

  var isInOutput: Bool { position >= 0 || flags[.added] && !flags[.orphaned] }
  /// Whether the row succeeded or may have taken effect. Only an explicit `--resend` sends another request for such a
  /// row.
  var isBoundToRequest: Bool { outcome == .ok || flags[.mayHaveActed] }
  var isUnfinished: Bool { isInOutput && (outcome == .pending || flags[.queued]) }

  /// A file whose content is unknown counts as unchanged.
  func hasFiles(of row: InputRow) -> Bool { files == row.files || files == Digest() || row.files == Digest() }

  func hasRequest(of row: InputRow) -> Bool { request == row.request && hasFiles(of: row) }

  /// Replaces a used idempotency key before a request is performed again. With the old key, the API would replay its
  /// earlier response.
  mutating func replaceSpentKey() {
    guard key == .spent else { return }
    keyGeneration = keyGeneration &+ 1
    key = .unused
    flags[.keyed] = false
  }

  mutating func resetToUnsent() {
    outcome = .pending
    resultOffset = Self.absent
    key = .unused
    flags[.mayHaveActed] = false
  }

  func isDue(first: Int?) -> Bool { isUnfinished && max(0, Int(position)) < first ?? .max }
}

extension StoredRow {
  /// The on-disk form, in little-endian order. An older release (commit 6bb1acf2) stored only `head`.
  typealias Words = (head: SIMD8<UInt64>, tail: SIMD4<UInt64>)

  var words: Words {
    func pair(_ low: UInt32, _ high: UInt32) -> UInt64 { UInt64(low) | UInt64(high) << 32 }
    let state = UInt32(outcome.rawValue) | UInt32(flags.rawValue & 0xff) << 8
    let head = SIMD8(
      id.bits, content.bits, request.bits, UInt64(resultOffset + 1), UInt64(requestOffset + 1),
      pair(UInt32(bitPattern: position), UInt32(bitPattern: index)), pair(origin, echo),
      pair(keyedAt, state | UInt32(fetched.rawValue) << 16 | UInt32(idColumn) << 24))
    let keyAndFlags = UInt32(key.rawValue) | UInt32(flags.rawValue & 0xff00) | UInt32(keyGeneration) << 16
    return (head, SIMD4(files.bits, normalized.key, normalized.details, pair(batch, keyAndFlags)))
  }

  init?(_ words: Words) {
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
      position: field(head[5], 0), index: field(head[5], 32), origin: field(head[6], 0), batch: field(tail[3], 0),
      echo: field(head[6], 32),
      keyedAt: field(head[7], 0), outcome: outcome, key: key, flags: flags,
      fetched: FetchPlan.Wants(rawValue: field(head[7], 48)), idColumn: field(head[7], 56))
  }

  init?(released head: SIMD8<UInt64>) {
    self.init((head, .zero))
    if flags[.keyed], outcome != .pending { key = outcome != .ok && flags[.mayHaveActed] ? .inDoubt : .spent }
  }
}
