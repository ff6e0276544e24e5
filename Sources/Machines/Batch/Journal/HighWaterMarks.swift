package import Clockwork

/// Lower bounds on how far a journal has progressed. Files that fall short of them were put back from a copy.
///
/// A bound may be raised once the progress is durable. Losing that change is harmless, so it needs no sync. A bound
/// must be lowered durably before the files shrink.
package struct HighWaterMarks: Sendable, Equatable {
  package enum Mark: Sendable, Equatable {
    case length(LogID, Int)
    /// The modification time of the directory of batches, in milliseconds. Tools that delete the batches which a copy
    /// lacks set it back, whereas an operator who deletes a batch does not.
    case batchesModified(Int)
    /// Each batch or pool up to this ID that has no lengths has ended or is deleted.
    case horizon(UUIDv7)

    /// A deleted batch or pool counts as ended.
    package static func deleted(_ owner: UUIDv7) -> Mark { .length(LogID(owner, .ended), .max) }
  }

  package enum Change: Sendable, Comparable { case unchanged, raised, lowered }

  package private(set) var batchesModified = 0
  private var lengths: [UUIDv7: [LogID.Kind: Int]] = [:]
  private var horizon: UUIDv7?

  package init() {}

  @discardableResult
  package mutating func apply(_ mark: Mark) -> Change {
    func change(from old: Int, to new: Int) -> Change { new == old ? .unchanged : new > old ? .raised : .lowered }
    switch mark {
    case .length(let log, let length):
      let hadEnded = isBelowHorizon(log.owner)
      if hadEnded, log.kind == .ended, length > 0 { return .unchanged }
      let old = lengths[log.owner, default: [:]].updateValue(length, forKey: log.kind)
      return hadEnded ? .lowered : change(from: old ?? 0, to: length)
    case .batchesModified(let time):
      defer { batchesModified = time }
      return change(from: batchesModified, to: time)
    case .horizon(let owner):
      if let horizon, owner <= horizon { return .unchanged }
      horizon = owner
      return .raised
    }
  }

  /// Replaces the lengths of ended batches by the horizon, so that only the unfinished ones take space.
  package mutating func compact() {
    for (owner, logs) in lengths where logs[.ended, default: 0] > 0 {
      lengths[owner] = nil
      apply(.horizon(owner))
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
    return found.batchesModified < batchesModified ? "the directory of batches is older than it was" : nil
  }

  private func isBelowHorizon(_ owner: UUIDv7) -> Bool { lengths[owner] == nil && horizon.map { owner <= $0 } == true }
}

/// The stored form has one line for each mark, and a later line overrides an earlier one.
extension HighWaterMarks {
  /// Reads up to the first line that is invalid or incomplete, as after a power failure.
  package init(_ bytes: some Collection<UInt8>) {
    for line in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).dropLast() {
      guard let mark = Mark(String(decoding: line, as: UTF8.self)) else { return }
      apply(mark)
    }
  }

  package var bytes: [UInt8] {
    let logs = lengths.flatMap { owner, logs in logs.map { Mark.length(LogID(owner, $0.key), $0.value) } }
    return (logs + [.batchesModified(batchesModified)] + (horizon.map { [.horizon($0)] } ?? [])).flatMap(\.line.utf8)
  }
}

extension HighWaterMarks.Mark {
  package var line: String {
    switch self {
    case .length(let log, let length): "\(log.kind.rawValue) \(log.owner.text) \(length)\n"
    case .batchesModified(let time): "batches \(time)\n"
    case .horizon(let owner): "horizon \(owner.text)\n"
    }
  }

  fileprivate init?(_ line: String) {
    let words = line.split(separator: " ").map(String.init)
    if words.count == 3, let kind = LogID.Kind(rawValue: words[0]), let owner = UUIDv7(words[1]),
      let length = Int(words[2])
    {
      self = .length(LogID(owner, kind), length)
    } else if words.count == 2, words[0] == "batches", let time = Int(words[1]) {
      self = .batchesModified(time)
    } else if words.count == 2, words[0] == "horizon", let owner = UUIDv7(words[1]) {
      self = .horizon(owner)
    } else {
      return nil
    }
  }
}
