import Clockwork
import JSON
import Messages

/// Copies the state that a retry batch inherits from the task log of the original batch: deduplication keys, quota
/// usage, the context (a value shared by all tasks) and uploaded code. With this state, the retry does not add a child
/// task that the original already had, and has the code that its tasks need.
package struct GrowthHistory {
  /// How many keys one record of the retry's log holds.
  private static let keysPerRecord = 8_192

  private var keys: [OnceKey] = []
  private var context: [UInt8]?
  private var growth = BatchGrowth()

  package init() {}

  /// Consumes the next record of the original batch's task log.
  ///
  /// - Returns: a record to append to the retry's log, if one is ready.
  package mutating func consume(_ record: JournalRecord) -> JournalRecord? {
    switch record {
    case .task(let task): if let key = task.once { keys.append(key) }
    case .keys(let more): keys += more
    case .context(let json): context = Array(json)
    case .growth(let json): growth = (try? JSONValue.parse(json)).flatMap(BatchGrowth.init) ?? growth
    case .code: return record
    default: break
    }
    return keys.count < Self.keysPerRecord ? nil : .keys(exchange(&keys, with: []))
  }

  /// Returns the remaining records to append to the retry's log.
  ///
  /// - Parameter amendment: the changes that the retry makes to its tasks, which also apply to the inherited context.
  package func finish(amendment: TaskAmendment? = nil) -> [JournalRecord] {
    let context = context.map { JSONValue(trusted: $0[...]) }.map { amendment?.applied(toContext: $0) ?? $0 }
    return [.keys(keys), .growth(growth.forRetry.json.bytes)] + (context.map { [.context($0.bytes)] } ?? [])
  }
}
