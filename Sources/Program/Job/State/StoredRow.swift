import Fetch

/// What a job remembers of one row, or of one task that a result added. Its number in the ledger never changes.
struct StoredRow: Equatable, Sendable {
  enum Outcome: UInt8 {
    case pending, ok
    /// These three had no effect. An invalid task would fail again.
    case failed, denied, invalid
    case failedAfterSending
    case unknown

    var isHarmlessFailure: Bool { self == .failed || self == .denied || self == .invalid }
  }

  struct Flags: OptionSet, Sendable {
    let rawValue: UInt8

    static var added: Flags { Flags(rawValue: 1) }
    /// To be sent although it has a result.
    static var queued: Flags { Flags(rawValue: 2) }
    /// In the batch of the open round.
    static var inRound: Flags { Flags(rawValue: 4) }
    static var sideEffects: Flags { Flags(rawValue: 8) }
    static var nonRepeatable: Flags { Flags(rawValue: 16) }
    /// Sent with an idempotency key.
    static var keyed: Flags { Flags(rawValue: 32) }
    /// In any round, so a resend that fails does not clear it.
    static var mayHaveActed: Flags { Flags(rawValue: 64) }
    /// Its stored result may have another `id` or `meta` than its task now has.
    static var staleEcho: Flags { Flags(rawValue: 128) }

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
  /// Of lines in the results file.
  var resultOffset = Self.absent
  var requestOffset = Self.absent
  /// In the latest input.
  var position = Int32(Self.absent)
  /// Where its task is: at this index of one of the record's `origins`.
  var index = Int32(Self.absent)
  var origin: UInt32 = 0
  /// That of its task in the latest input.
  var echo: UInt32 = 0
  /// In Unix seconds, the earliest time at which a provider can have seen its idempotency key.
  var keyedAt: UInt32 = 0
  var outcome = Outcome.pending
  var flags = Flags()
  var fetched = FetchPlan.Wants()
  /// Which of the record's `idColumns` gave its id, from 1.
  var idColumn: UInt8 = 0

  var isInOutput: Bool { position >= 0 || flags[.added] }
  var isUnfinished: Bool { isInOutput && (outcome == .pending || flags[.queued]) }

  func isDue(first: Int?) -> Bool { isUnfinished && max(0, Int(position)) < first ?? .max }
}

extension StoredRow {
  /// The stored form, in little-endian order.
  typealias Words = SIMD8<UInt64>

  var words: Words {
    func pair(_ low: UInt32, _ high: UInt32) -> UInt64 { UInt64(low) | UInt64(high) << 32 }
    let state = UInt32(outcome.rawValue) | UInt32(flags.rawValue) << 8
    return Words(
      id.bits, content.bits, request.bits, UInt64(resultOffset + 1), UInt64(requestOffset + 1),
      pair(UInt32(bitPattern: position), UInt32(bitPattern: index)), pair(origin, echo),
      pair(keyedAt, state | UInt32(fetched.rawValue) << 16 | UInt32(idColumn) << 24))
  }

  init?(_ words: Words) {
    func field<Field: FixedWidthInteger>(_ word: Int, _ bit: Int) -> Field {
      Field(truncatingIfNeeded: words[word] >> bit)
    }
    guard let outcome = Outcome(rawValue: field(7, 32)), let result = Int(exactly: words[3]),
      let request = Int(exactly: words[4])
    else { return nil }
    self.init(
      id: Digest(bits: words[0]), content: Digest(bits: words[1]), request: Digest(bits: words[2]),
      resultOffset: result - 1, requestOffset: request - 1, position: field(5, 0), index: field(5, 32),
      origin: field(6, 0), echo: field(6, 32), keyedAt: field(7, 0), outcome: outcome,
      flags: Flags(rawValue: field(7, 40)), fetched: FetchPlan.Wants(rawValue: field(7, 48)), idColumn: field(7, 56))
  }
}
