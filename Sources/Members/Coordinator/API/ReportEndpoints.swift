import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// `/batches/{id}/activity`, and `/batches/{id}/report`, which has that inside.
extension ResultEndpoints {
  /// Failed tasks that a report shows whole: one of each kind, the most frequent ones'.
  private static let mostExamples = 20

  func showActivity(_ batch: BatchRecord, _ exchange: HTTPExchange) {
    gatherActivity(of: batch) { exchange.respond(json: $0) }
  }

  /// All that is known of the batch as a page that needs no server.
  func report(_ batch: BatchRecord, _ exchange: HTTPExchange) {
    gatherErrors(of: batch, for: exchange, redacts: true) { [self] errors in
      let kinds = (batch.errors?.groups ?? []).sorted { $0.count > $1.count }.prefix(Self.mostExamples)
      gatherTasks(kinds.compactMap(\.examples.first), of: batch) { [self] examples in
        gatherActivity(of: batch) { [dispatcher] activity in
          var writer = JSONWriter()
          writer.object {
            $0.member("at", WallClock.now.rfc3339)
            $0.member("batch", raw: BatchDocument.bytes(of: batch, dispatcher)[...])
            $0.member("errors", raw: errors[...])
            $0.member("activity", raw: activity[...])
            $0.object("examples") { object in
              for (index, task) in examples { object.member("\(index)", raw: task[...]) }
            }
          }
          DashboardPage.respond(to: exchange, withReport: writer.bytes, of: batch.id.text)
        }
      }
    }
  }

  private func gatherActivity(of batch: BatchRecord, _ then: @escaping ([UInt8]) -> Void) {
    let activity = BatchActivity(batch, dispatcher)
    // What cannot be read now lacks its name, and nothing else.
    batch.journal.readTasks(activity.tasks) { read in then(activity.json((try? read.get()) ?? JournalTasks())) }
  }

  /// One after another; those that cannot be read now are left out.
  private func gatherTasks(
    _ indexes: [Int], of batch: BatchRecord, found: [(Int, [UInt8])] = [],
    _ then: @escaping ([(Int, [UInt8])]) -> Void
  ) {
    guard let index = indexes.first else { return then(found) }
    TaskDocument.read(index, of: batch, dispatcher, redactsValue: true) { [self] document in
      let found = found + (document.map { [(index, $0)] } ?? [])
      gatherTasks(Array(indexes.dropFirst()), of: batch, found: found, then)
    }
  }
}
