import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Handles `/batches/{id}/activity` (a batch's recent history, for charts) and `/batches/{id}/report` (an HTML report
/// that includes the activity).
///
/// Guarded by: the loop's thread.
final class ReportEndpoints {
  /// The number of failed tasks that a report shows in full: one for each of the most frequent kinds of error.
  private static let maxExamples = 20

  private let dispatcher: Dispatcher
  private let nodes: NodeRegistry
  private let results: ResultEndpoints
  private let renderer: BatchRenderer
  private let taskRenderer: TaskRenderer
  private let loop: EventLoop

  init(
    dispatcher: Dispatcher, nodes: NodeRegistry, results: ResultEndpoints, renderer: BatchRenderer,
    taskRenderer: TaskRenderer, loop: EventLoop
  ) {
    self.dispatcher = dispatcher
    self.nodes = nodes
    self.results = results
    self.renderer = renderer
    self.taskRenderer = taskRenderer
    self.loop = loop
  }

  func showActivity(_ batch: BatchRecord, _ exchange: HTTPExchange) {
    gatherActivity(of: batch) { exchange.respond(json: $0) }
  }

  /// Responds with the batch's status, errors and activity as a self-contained HTML page.
  func report(_ batch: BatchRecord, _ exchange: HTTPExchange) {
    results.gatherErrors(of: batch, for: exchange, redacts: true) { [self] errors in
      let topGroups = (batch.errors?.groups ?? []).sorted { $0.count > $1.count }.prefix(Self.maxExamples)
      gatherTasks(topGroups.compactMap(\.examples.first), of: batch) { [self] examples in
        gatherActivity(of: batch) { [renderer] activity in
          var writer = JSONWriter()
          writer.object {
            $0.member("at", WallClock.now.rfc3339)
            $0.member("batch", raw: renderer.bytes(of: batch)[...])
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
    let activity = BatchActivity(batch, dispatcher.scheduler, nodeMarks: nodes.marks, at: loop.now)
    // The tasks are read only for their names. If the read fails, only those names are missing.
    batch.journal.readTasks(activity.tasks) { read in then(activity.json((try? read.get()) ?? JournalTasks())) }
  }

  /// Renders the tasks one at a time, and omits any that cannot be read.
  private func gatherTasks(
    _ indexes: [Int], of batch: BatchRecord, rendered: [(Int, [UInt8])] = [],
    _ then: @escaping ([(Int, [UInt8])]) -> Void
  ) {
    guard let index = indexes.first else { return then(rendered) }
    taskRenderer.read(index, of: batch, redactsValue: true) { [self] document in
      let rendered = rendered + (document.map { [(index, $0)] } ?? [])
      gatherTasks(Array(indexes.dropFirst()), of: batch, rendered: rendered, then)
    }
  }
}
