package import Clockwork
import JSON

/// The period during which one coordinator process owns a journal, like a term in Raft. Nodes use its epoch and token
/// to reject earlier processes (fencing).
///
/// A term is saved with the journal before any node learns of it. So if a node knows a term that the journal does not,
/// that term was started from a newer copy of the data.
package struct JournalTerm: Sendable, Equatable {
  /// A previous term of this journal.
  package struct PreviousTerm: Sendable, Equatable {
    package let epoch: Int
    package let token: UInt64
  }

  static let maxPreviousTerms = 32
  /// Caps an epoch that a node or a file reports, so that incrementing it cannot overflow.
  private static let maxEpoch = 1 << 60

  /// Identifies the journal to the nodes. All copies of the data have the same identity.
  package let identity: String
  /// A number that increases with each term.
  package private(set) var epoch: Int
  /// A random ID of this term, needed because two copies of the data can issue the same epoch. It does not change when
  /// the epoch is raised.
  package let token: UInt64
  /// The most recent previous terms, oldest first.
  package private(set) var previousTerms: [PreviousTerm] = []
  /// Epochs below this value are ignored when a node reports them, because their terms have been dropped from
  /// `previousTerms` or overruled by an operator.
  package private(set) var horizon = 0
  /// Whether the data is a copy or a restored backup, and its unfinished batches still have to be paused because their
  /// tasks may have run since it was made.
  package var isRestored = false
  /// The data was copied into a database and has not been active there yet. Its original may still run elsewhere.
  package var isImported = false
  /// The database may be a copy of one that other live coordinators still use. Cleared once the nodes have reported no
  /// such coordinator.
  package var mayBeCopy = false
  /// The data that another coordinator may have acted on. Cleared when an operator takes over.
  package var doubt = DataDoubt()
  /// This coordinator was elected through a database, which keeps other coordinators from writing. Not stored.
  package var isElected = false
  /// Whether saving the term has failed. The save must succeed before this process takes control of a node. Not stored.
  package var isUnsaved = false
  /// Whether the term was made by `transient`. Such a term has no predecessors, so the nodes are not checked for newer
  /// data. Not stored.
  package private(set) var isTransient = false

  /// Starts a new term. The epoch is at least the wall clock in milliseconds, so that it exceeds those of
  /// earlier processes even if their term was never stored.
  package init(identity: String, after previous: JournalTerm?, now: Timestamp, token: UInt64) {
    self.identity = identity
    self.token = token
    epoch = max((previous?.epoch ?? 0) + 1, Int(now.milliseconds))
    guard let previous else { return }
    horizon = previous.horizon
    isRestored = previous.isRestored
    isImported = previous.isImported
    doubt = previous.doubt
    mayBeCopy = previous.mayBeCopy
    previousTerms = previous.previousTerms + [PreviousTerm(epoch: previous.epoch, token: previous.token)]
    guard previousTerms.count > Self.maxPreviousTerms else { return }
    previousTerms.removeFirst(previousTerms.count - Self.maxPreviousTerms)
    horizon = max(horizon, previousTerms[0].epoch)
  }

  /// A term for an in-memory journal, or for a coordinator whose only node starts and stops with it.
  package static func transient(identity: String, now: Timestamp, token: UInt64) -> JournalTerm {
    var term = JournalTerm(identity: identity, after: nil, now: now, token: token)
    term.isTransient = true
    return term
  }

  /// Whether another process of this coordinator could be running on its own copy of the data. Election through a
  /// shared database rules that out, unless the data was just imported and its original may still be in use.
  var mayHaveTwin: Bool { !isElected || isImported }

  /// Whether the token belongs to this term or to one of its predecessors.
  func descends(from token: UInt64) -> Bool { token == self.token || previousTerms.contains { $0.token == token } }

  mutating func raise(above other: Int) { epoch = max(epoch, min(other, Self.maxEpoch) + 1) }

  /// Raises the epoch above `other`, and moves `horizon` up so that all earlier terms are ignored.
  mutating func overrule(epoch other: Int) {
    raise(above: other)
    horizon = epoch
  }

  // MARK: Serialization

  /// The term as one line of JSON.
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
        for term in previousTerms { list.object { Self.write(term.epoch, term.token, into: &$0) } }
      }
    }.text
  }

  package init?(text: String) {
    guard let value = try? JSONValue.parse(Array(text.utf8)), let identity = value["identity"]?.string,
      let own = Self.read(value), let list = value["earlier"]?.elements
    else { return nil }
    self.identity = identity
    epoch = own.epoch
    token = own.token
    previousTerms = list.suffix(Self.maxPreviousTerms).compactMap(Self.read)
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

  private static func read(_ value: JSONValue) -> PreviousTerm? {
    // The bound exceeds `maxEpoch`, because epochs keep increasing after they reach that cap.
    guard let epoch = value["epoch"]?.int, (0...2 * maxEpoch).contains(epoch),
      let token = value["token"]?.string.flatMap({ UInt64($0, radix: 16) })
    else { return nil }
    return PreviousTerm(epoch: epoch, token: token)
  }
}
