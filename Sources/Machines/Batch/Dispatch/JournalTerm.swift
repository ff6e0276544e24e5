package import Clockwork
import JSON

/// The time in which one coordinator process owns a journal. It is stored with the journal before any node hears of it,
/// so a term that a node knows and the journal does not was begun from a newer copy of the data.
package struct JournalTerm: Sendable, Equatable {
  package struct Earlier: Sendable, Equatable {
    package let epoch: Int
    package let token: UInt64
  }

  static let earlierKept = 32
  /// Leaves space to count on, whatever a node or a file claims.
  private static let highestEpoch = 1 << 60

  /// Names the journal to the nodes. Every copy of the data has the same one.
  package let identity: String
  package private(set) var epoch: Int
  /// Random, because two copies of the data can issue the same epoch. It stays when the epoch is raised.
  package let token: UInt64
  /// The oldest first.
  package private(set) var earlier: [Earlier] = []
  /// A lower epoch on a node proves nothing: its term has left `earlier`, or an operator has overruled it.
  package private(set) var horizon = 0
  /// The data comes from a backup, and its unfinished batches have not been paused yet.
  package var isRestored = false
  /// The data was copied into a database and has not been active there yet. Its original may still run elsewhere.
  package var isImported = false
  /// The database may be a copy of one that a live group still uses. Lasts until the nodes have shown otherwise.
  package var mayBeCopy = false
  /// Lasts until an operator takes over.
  package var doubt = DataDoubt()
  /// A database has elected this coordinator, and fences its other owners. Not stored.
  package var isElected = false
  /// Storing the term has failed, and must succeed before a node is claimed. Not stored.
  package var isUnsaved = false
  /// The process has no history that could be compared with a node's. Not stored.
  package private(set) var isTransient = false

  /// The epoch is at least the wall clock in milliseconds, because released coordinators use that.
  package init(identity: String, after previous: JournalTerm?, now: Timestamp, token: UInt64) {
    (self.identity, self.token) = (identity, token)
    epoch = max((previous?.epoch ?? 0) + 1, Int(now.milliseconds))
    guard let previous else { return }
    (horizon, isRestored, isImported) = (previous.horizon, previous.isRestored, previous.isImported)
    (doubt, mayBeCopy) = (previous.doubt, previous.mayBeCopy)
    earlier = previous.earlier + [Earlier(epoch: previous.epoch, token: previous.token)]
    guard earlier.count > Self.earlierKept else { return }
    earlier.removeFirst(earlier.count - Self.earlierKept)
    horizon = max(horizon, earlier[0].epoch)
  }

  /// For a journal in memory, and for a coordinator whose only node lives and ends with it.
  package static func transient(identity: String, now: Timestamp, token: UInt64) -> JournalTerm {
    var term = JournalTerm(identity: identity, after: nil, now: now, token: token)
    term.isTransient = true
    return term
  }

  /// Whether an earlier process that is frozen now could commit to its own files later.
  var mayHaveTwin: Bool { !isElected || isImported }

  /// Whether this term, or one that led to it, has the token.
  func descends(from token: UInt64) -> Bool { token == self.token || earlier.contains { $0.token == token } }

  mutating func raise(above other: Int) { epoch = max(epoch, min(other, Self.highestEpoch) + 1) }

  /// Makes this term the only one that counts from now on.
  mutating func overrule(epoch other: Int) {
    raise(above: other)
    horizon = epoch
  }

  // MARK: As text

  /// One line of JSON.
  package var text: String {
    JSONValue.object { object in
      object.member("identity", identity)
      Self.write(epoch, token, into: &object)
      object.member("horizon", horizon)
      if isRestored { object.member("restored", true) }
      if isImported { object.member("imported", true) }
      if mayBeCopy { object.member("may_be_copy", true) }
      doubt.write(into: &object)
      object.array("earlier") { list in
        for term in earlier { list.object { Self.write(term.epoch, term.token, into: &$0) } }
      }
    }.text
  }

  package init?(text: String) {
    guard let value = try? JSONValue.parse(Array(text.utf8)), let identity = value["identity"]?.string,
      let own = Self.read(value), let list = value["earlier"]?.elements
    else { return nil }
    (self.identity, epoch, token) = (identity, own.epoch, own.token)
    earlier = list.suffix(Self.earlierKept).compactMap(Self.read)
    horizon = value["horizon"]?.int ?? 0
    isRestored = value["restored"]?.bool ?? false
    isImported = value["imported"]?.bool ?? false
    mayBeCopy = value["may_be_copy"]?.bool ?? false
    doubt = DataDoubt(term: value)
  }

  private static func write(_ epoch: Int, _ token: UInt64, into object: inout JSONWriter) {
    object.member("epoch", epoch)
    object.member("token", String(token, radix: 16))
  }

  private static func read(_ value: JSONValue) -> Earlier? {
    guard let epoch = value["epoch"]?.int, (0...2 * highestEpoch).contains(epoch),
      let token = value["token"]?.string.flatMap({ UInt64($0, radix: 16) })
    else { return nil }
    return Earlier(epoch: epoch, token: token)
  }
}
