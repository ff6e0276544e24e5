import Batch
import HTTP
import JSON
import Loop
import Net

/// Serves `GET /batches/{id}/tasks?id=mine-7`: finds the first task, from index `after` on, with that client-chosen ID.
///
/// Task IDs are stored only in the journal. The search reads them in chunks and yields to the event loop between
/// chunks. One request scans at most `maxTasksPerRequest` tasks. If more remain, the response gives the index to
/// continue from.
///
/// Guarded by: the loop's thread, on which every step runs.
final class TaskSearch: @unchecked Sendable {
  private static let maxTasksPerRead = 1_000
  private static let maxTasksPerRequest = 200_000

  private let batch: BatchRecord
  private let exchange: HTTPExchange
  /// The task ID to search for.
  private let taskID: String
  /// `taskID` as a JSON string in the usual encoding, for a fast byte comparison. IDs with escapes are also decoded.
  private let encoded: [UInt8]
  /// The index of the next task to scan.
  private var next: Int
  /// The index at which this request stops scanning. It is 0 if no task of the batch has an ID.
  private let end: Int

  init(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    let query = RequestQuery(exchange)
    guard let name = query["id"], !name.isEmpty else {
      throw .badRequest("?id= must be the name that a task was given; GET /batches/{id}/tasks/{index} takes its index.")
    }
    self.batch = batch
    self.exchange = exchange
    self.taskID = name
    var writer = JSONWriter()
    writer.string(name)
    encoded = writer.bytes
    next = try query.integer("after", in: 0...Int.max, fallback: 0)
    end = batch.hasIDs ? min(batch.total, next.addingReportingOverflow(Self.maxTasksPerRequest).partialValue) : 0
  }

  func run() {
    guard next < end, exchange.isOpen else { return respond(nil) }
    let range = next..<min(end, next + tasksPerRead)
    batch.journal.readTasks(Array(range)) { [self] read in
      guard case .success(let tasks) = read else { return exchange.respond(.unreadable) }
      if let matchIndex = range.first(where: { tasks[$0]?.id.map(matches) ?? false }) {
        next = matchIndex + 1
        return respond(matchIndex)
      }
      next = range.upperBound
      exchange.loop.execute { self.run() }
    }
  }

  /// How many tasks to read at a time: fewer if the batch's tasks are large on average.
  private var tasksPerRead: Int {
    let logBytes = batch.journal.engine.end(of: batch.journal.tasks)
    return max(
      1, min(Self.maxTasksPerRead, CoordinatorLimits.inputBytesPerStep * max(1, batch.total) / max(1, logBytes)))
  }

  private func matches(_ id: ArraySlice<UInt8>) -> Bool {
    id.elementsEqual(encoded) || id.contains(UInt8(ascii: "\\")) && JSONValue(trusted: id).string == taskID
  }

  private func respond(_ index: Int?) {
    var writer = JSONWriter()
    writer.object {
      $0.key("index")
      if let index { $0.int(index) } else { $0.null() }
      if batch.hasIDs, next < batch.total { $0.member("next", next) }
    }
    exchange.respond(json: writer.bytes)
  }
}
