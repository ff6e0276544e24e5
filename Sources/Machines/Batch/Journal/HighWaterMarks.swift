package import Clockwork

/// Lower bounds on how far a journal has progressed. Files that fall short of them were put back from a copy.
///
/// A bound may be raised once the progress is durable. Losing that change is harmless, so it needs no sync. A bound
/// must be lowered durably before the files shrink.
package struct HighWaterMarks: Sendable, Equatable {
  package enum Mark: Sendable, Equatable {
    case length(LogID, Int)
    /// Whether a batch is **indispensable**: its existence is the only record that something was done, such as the run
    /// of a schedule's tick, or a retry. The absence of any other batch is no evidence: an operator can delete it.
    case indispensable(UUIDv7, Bool)
    /// Each batch or pool up to this ID that has no lengths has ended or is deleted.
    case horizon(UUIDv7)

    /// A deleted batch or pool counts as ended.
    package static func deleted(_ owner: UUIDv7) -> Mark { .length(LogID(owner, .ended), .max) }
  }

  package enum Change: Sendable { case unchanged, raised, lowered }

  /// A copy that lacks an older one lacks the newer ones too.
  private static let maxIndispensable = 1_000

  package private(set) var indispensable: Set<UUIDv7>
  private var lengths: [UUIDv7: [LogID.Kind: Int]] = [:]
  /// Nil if there may be unfinished batches without lengths.
  private var horizon: UUIDv7?

  package init(horizon: UUIDv7? = nil, indispensable: Set<UUIDv7> = []) {
    self.horizon = horizon
    self.indispensable = indispensable
  }

  @discardableResult
  package mutating func apply(_ mark: Mark) -> Change {
    switch mark {
    case .length(let log, let length):
      let hadEnded = isBelowHorizon(log.owner)
      if hadEnded, log.kind == .ended, length > 0 { return .unchanged }
      let old = lengths[log.owner, default: [:]].updateValue(length, forKey: log.kind) ?? 0
      return hadEnded || length < old ? .lowered : length > old ? .raised : .unchanged
    case .indispensable(let batch, true):
      return indispensable.insert(batch).inserted ? .raised : .unchanged
    case .indispensable(let batch, false):
      return indispensable.remove(batch) == nil ? .unchanged : .lowered
    case .horizon(let owner):
      if let horizon, owner <= horizon { return .unchanged }
      horizon = owner
      return .raised
    }
  }

  /// Replaces the lengths of ended batches by the horizon, so that only the unfinished ones take space. The result
  /// must replace the stored marks as a whole.
  package mutating func compact() {
    indispensable = Set(indispensable.sorted().suffix(Self.maxIndispensable))
    for (owner, logs) in lengths where logs[.ended, default: 0] > 0 {
      lengths[owner] = nil
      horizon = horizon.map { max($0, owner) }
    }
  }

  /// Describes where `found`, which was measured in the files, falls short of these marks. Nil if it does not.
  package func shortfall(of found: HighWaterMarks) -> String? {
    // Neither an ended batch nor one without tasks can send anything.
    for (owner, logs) in found.lengths
    where logs[.ended, default: 0] == 0 && max(logs[.tasks, default: 0], logs[.items, default: 0]) > 0 {
      if isBelowHorizon(owner) || lengths[owner]?.contains(where: { logs[$0.key, default: 0] < $0.value }) == true {
        return "the logs of \(owner.text) lack committed records"
      }
    }
    return indispensable.subtracting(found.indispensable).max().map { "batch \($0.text) is missing" }
  }

  private func isBelowHorizon(_ owner: UUIDv7) -> Bool { lengths[owner] == nil && horizon.map { owner <= $0 } == true }
}

/// The stored form has one line for each mark, and a later line overrides an earlier one.
extension HighWaterMarks {
  /// Reads up to the first line that is invalid or incomplete, as after a power failure.
  package init(_ bytes: some Collection<UInt8>) {
    self.init()
    for line in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).dropLast() {
      guard let mark = Mark(String(decoding: line, as: UTF8.self)) else { return }
      apply(mark)
    }
  }

  package var bytes: [UInt8] {
    let logs = lengths.flatMap { owner, logs in logs.map { Mark.length(LogID(owner, $0.key), $0.value) } }
    let batches = indispensable.map { Mark.indispensable($0, true) }
    return (logs + batches + (horizon.map { [.horizon($0)] } ?? [])).flatMap(\.line.utf8)
  }
}

extension HighWaterMarks.Mark {
  package var line: String {
    switch self {
    case .length(let log, let length): "\(log.kind.rawValue) \(log.owner.text) \(length)\n"
    case .indispensable(let batch, let isSet): "indispensable \(batch.text) \(isSet)\n"
    case .horizon(let owner): "horizon \(owner.text)\n"
    }
  }

  fileprivate init?(_ line: String) {
    let words = line.split(separator: " ").map(String.init)
    guard words.count > 1, let owner = UUIDv7(words[1]) else { return nil }
    if words.count == 3, let kind = LogID.Kind(rawValue: words[0]), let length = Int(words[2]) {
      self = .length(LogID(owner, kind), length)
    } else if words.count == 3, words[0] == "indispensable", let isSet = Bool(words[2]) {
      self = .indispensable(owner, isSet)
    } else if words.count == 2, words[0] == "horizon" {
      self = .horizon(owner)
    } else {
      return nil
    }
  }
}
