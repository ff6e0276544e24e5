import Clockwork
import JSON
import Messages

/// Copies what a retry inherits from the task log of the original batch, so that it adds no task a second time
/// and has the code of its tasks.
package struct GrowthHistory {
  /// How many keys one record of the retry's log holds.
  private static let keysPerRecord = 8_192

  private var keys: [OnceKey] = []
  private var context: [UInt8]?
  private var growth = BatchGrowth()

  package init() {}

  /// Takes the next record of the original's task log.
  ///
  /// - Returns: a record for the retry's log, when one is due.
  package mutating func take(_ record: JournalRecord) -> JournalRecord? {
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

  /// The remaining records.
  package func finish(amendment: TaskAmendment? = nil) -> [JournalRecord] {
    let context = context.map { JSONValue(trusted: $0[...]) }.map { amendment?.applied(toContext: $0) ?? $0 }
    return [.keys(keys), .growth(growth.forRetry.json.bytes)] + (context.map { [.context($0.bytes)] } ?? [])
  }
}
