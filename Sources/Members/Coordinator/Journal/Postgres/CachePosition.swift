/// How far the cache (a coordinator's local copy of a journal in PostgreSQL) has replayed the database's numbered
/// commits. A commit consists of changes, each of which writes to a log or drops (deletes) the logs of a batch or pool.
struct CachePosition: Sendable, Equatable {
  /// How a cache relates to the database.
  enum Status: Equatable {
    case current
    case behind
    /// The cache may have missed drops, or its history cannot be verified. It must be rebuilt.
    case outdated
    /// The cache holds commits that the database lacks, and may be their only copy.
    case diverged
  }

  /// The identity of the journal that the cache belongs to.
  let identity: String
  /// The number of the journal's last commit when the cache was empty. Earlier drops do not affect the cache.
  let baseSeq: Int
  /// The number of the last commit that was replayed, fully or in part.
  private(set) var seq = 0
  /// The number of the last replayed change within commit `seq`, or nil if the entire commit was replayed.
  private(set) var part: Int?
  /// The election token of the coordinator that made commit `seq`. The number alone is ambiguous, because commit
  /// numbers are reused after an asynchronous replica is promoted.
  private(set) var author: String?

  /// How many times the database had lost acknowledged commits when the cache was last known to match it.
  var lossCount: Int

  /// The position of an empty cache.
  init(startingAt head: JournalHead) {
    identity = head.identity
    baseSeq = head.seq
    lossCount = head.lossCount
  }

  mutating func advance(to seq: Int, part: Int? = nil, by author: String?) {
    self.seq = seq
    self.part = part
    self.author = author
  }

  /// Compares the cache with `head`, the journal's current row in the database.
  func status(at head: JournalHead) -> Status {
    if seq > 0 {
      guard identity == head.identity, seq <= head.seq else { return .diverged }
      // The database must attribute commit `seq` to the same coordinator. If it no longer has that election's record,
      // the cache cannot be verified.
      if let known = head.author(of: seq) {
        guard known == author else { return .diverged }
      } else if author != nil {
        return .outdated
      }
    }
    // The database retains drops only for `dropRetentionCommits` commits, so a cache that lags by more may have missed
    // some.
    guard identity == head.identity, max(seq, baseSeq) >= head.seq - DatabaseLimits.dropRetentionCommits else {
      return .outdated
    }
    return seq == head.seq && part == nil && lossCount == head.lossCount ? .current : .behind
  }

  // MARK: File format

  var text: String { "\(identity)\n\(baseSeq) \(seq) \(part ?? -1) \(author ?? "-") \(lossCount)\n" }

  init?(_ text: String) {
    let lines = text.split(separator: "\n")
    guard lines.count == 2, case let words = lines[1].split(separator: " "), words.count == 5,
      let base = Int(words[0]), let seq = Int(words[1]), let part = Int(words[2]), let losses = Int(words[4])
    else { return nil }
    identity = String(lines[0])
    self.baseSeq = base
    self.seq = seq
    self.lossCount = losses
    self.part = part < 0 ? nil : part
    author = words[3] == "-" ? nil : String(words[3])
  }
}
