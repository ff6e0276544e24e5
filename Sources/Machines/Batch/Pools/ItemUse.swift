import JSON
import Messages

/// One use of a pool item by a task. A pool is a collection of input values (items) from which tasks are built. The
/// uses of an item are numbered, so that recovery can find the latest use across several logs.
package struct ItemUse: Sendable, Equatable {
  /// The item's index in its pool.
  package var item: UInt32
  /// The number of this use, counting from 1. It is 0 for an item of a reusable pool, whose uses are not counted.
  package var use: UInt16
  /// The number of earlier tasks that took the item and failed without side effects.
  package var failures: UInt8

  package init(item: UInt32, use: UInt16 = 0, failures: UInt8 = 0) {
    self.item = item
    self.use = use
    self.failures = failures
  }

  /// A placeholder for an item whose journal record is lost.
  package static let none = ItemUse(item: .max)

  static let byteCount = 7

  init(_ reader: inout RecordReader) {
    item = reader.uint32()
    use = reader.uint16()
    failures = reader.uint8()
  }

  func write(into writer: inout RecordWriter) {
    writer.uint32(item)
    writer.uint16(use)
    writer.uint8(failures)
  }
}

/// What happens to a task's items when the task ends. The raw value must fit in two bits.
package enum ItemOutcome: UInt8, Sendable {
  /// The task may have had side effects, so its items are used up.
  case used
  /// The task never started, so its items return to their pools.
  case unsent
  /// The task failed and certainly had no side effects, so its items return to their pools, a limited number of times.
  case failed

  /// Error codes that mean that the task never reached its target. Other errors, such as bad arguments, are caused by
  /// the task itself, so the same items would only fail again.
  private static let undeliveredCodes: Set<ErrorCode> = [.connect, .dns, .tls, .rejected, .lost, .unknownTask]

  package init(_ result: TaskEnd) {
    guard !result.mayHaveActed else {
      self = .used
      return
    }
    switch (result.status, result.detail) {
    case (.cancelled, _): self = .unsent
    case (.error, .failure(let code, _)): self = Self.undeliveredCodes.contains(code) ? .failed : .used
    case (.error, .error(let json)):
      let code = JSONValue(trusted: json)["code"]?.string.flatMap { ErrorCode(rawValue: $0) }
      self = code.map(Self.undeliveredCodes.contains) == true ? .failed : .used
    default: self = .used
    }
  }
}

/// A finished use of an item, and its outcome.
package struct ItemSettlement: Sendable, Equatable {
  package var use: ItemUse
  package var outcome: ItemOutcome

  package init(_ use: ItemUse, _ outcome: ItemOutcome) {
    self.use = use
    self.outcome = outcome
  }

  static let byteCount = ItemUse.byteCount + 1

  init(_ reader: inout RecordReader) {
    use = ItemUse(&reader)
    outcome = ItemOutcome(rawValue: reader.uint8()) ?? .used
  }

  func write(into writer: inout RecordWriter) {
    use.write(into: &writer)
    writer.uint8(outcome.rawValue)
  }
}
