import Batch
import Clockwork
import JSON
import Messages

/// The JSON body of `GET /batches/{id}/errors`. It groups similar errors, both of failed tasks and of failing attempts
/// (those whose tasks are still being retried). `NodeBlame` names a node that probably caused a group's errors.
struct ErrorsDocument {
  private static let maxFailingGroups = 20

  private let batch: BatchRecord
  private let errors: ErrorGroups
  /// The groups of failed tasks, followed by the groups of failing attempts. A caller that redacts credentials must
  /// keep their number and order.
  var groups: [JSONValue]

  init(_ errors: ErrorGroups, of batch: BatchRecord, _ dispatcher: Dispatcher, at now: Instant) {
    self.batch = batch
    self.errors = errors
    let progress = dispatcher.progress(of: batch)
    let failing = batch.failingAttempts(progress, at: now)?.groups ?? []
    // `NodeBlame` considers two kinds of nodes that the scheduler has flagged. An impaired node (called suspended here)
    // fails tasks that succeed elsewhere, and is listed with the error codes of those failures. An ejected node cannot
    // reach hosts that other nodes can.
    let suspendedNodes = dispatcher.scheduler.impairedNodes.map { ($0.name, $0.codes.map(\.rawValue)) }
    let blame = NodeBlame(
      errors, ok: progress.counts.ok, resultsByNode: batch.statistics.nodeCounts,
      ejected: dispatcher.scheduler.ejectedNodes.map(\.name),
      suspended: Dictionary(uniqueKeysWithValues: suspendedNodes))
    let listed =
      errors.groups.sorted { $0.count > $1.count }
      + failing.sorted { $0.count > $1.count }.prefix(Self.maxFailingGroups)
    groups = listed.map { Self.json($0, suspect: blame.suspect(of: $0)) }
  }

  var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      ResultEndpoints.write(batch, into: &$0)
      $0.member("failed", errors.count)
      $0.array("groups") { array in for group in groups.prefix(errors.groups.count) { array.value(group) } }
      $0.member("others", errors.ungroupedCount)
      batch.warnings.write(into: &$0)
      $0.array("failing") { array in for group in groups.dropFirst(errors.groups.count) { array.value(group) } }
    }
    return writer.bytes
  }

  private static func json(_ group: ErrorGroups.Group, suspect: String?) -> JSONValue {
    .object {
      group.writeSummary(into: &$0)
      $0.member("suspect_node", ifPresent: suspect)
      $0.array("examples") { examples in for index in group.examples { examples.int(index) } }
    }
  }
}

extension ErrorGroups.Group {
  func writeSummary(into object: inout JSONWriter) {
    writeCause(into: &object)
    object.member("message", message)
    object.member("first_at", firstAt.rfc3339)
    object.member("last_at", lastAt.rfc3339)
    object.member("nodes", nodes)
  }
}
