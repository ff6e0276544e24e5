/// How far a cache has replayed a journal's changes.
struct CachePosition: Sendable, Equatable {
  /// How a cache relates to the database.
  enum Standing: Equatable {
    case current
    case behind
    /// It may have missed drops, or its history cannot be verified.
    case outdated
    /// It holds commits that the database does not, and may be their only copy.
    case diverged
  }

  let identity: String
  /// The journal's last commit when the cache was empty: earlier drops do not concern it.
  let base: Int
  private(set) var seq = 0
  /// The last replayed change of commit `seq`; nil if that was its last one.
  private(set) var part: Int?
  /// The token of the author of commit `seq`. The promotion of an asynchronous replica reuses numbers.
  private(set) var author: String?

  /// The journal's count of losses when this history was last known to be its own.
  var losses: Int

  /// The position of an empty cache.
  init(startingAt head: JournalHead) { (identity, base, losses) = (head.identity, head.seq, head.losses) }

  mutating func advance(to seq: Int, part: Int? = nil, by author: String?) {
    (self.seq, self.part, self.author) = (seq, part, author)
  }

  func standing(at head: JournalHead) -> Standing {
    if seq > 0 {
      guard identity == head.identity, seq <= head.seq else { return .diverged }
      if let known = head.author(of: seq) {
        guard known == author else { return .diverged }
      } else if author != nil {
        return .outdated
      }
    }
    guard identity == head.identity, max(seq, base) >= head.seq - DatabaseLimits.horizon else { return .outdated }
    return seq == head.seq && part == nil && losses == head.losses ? .current : .behind
  }

  // MARK: In a file

  var text: String { "\(identity)\n\(base) \(seq) \(part ?? -1) \(author ?? "-") \(losses)\n" }

  init?(_ text: String) {
    let lines = text.split(separator: "\n")
    guard lines.count == 2, case let words = lines[1].split(separator: " "), words.count == 5,
      let base = Int(words[0]), let seq = Int(words[1]), let part = Int(words[2]), let losses = Int(words[4])
    else { return nil }
    (identity, self.base, self.seq, self.losses) = (String(lines[0]), base, seq, losses)
    (self.part, author) = (part < 0 ? nil : part, words[3] == "-" ? nil : String(words[3]))
  }
}
