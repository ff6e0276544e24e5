import Batch
import Clockwork
import JSON

/// The `awaited` field of a batch's JSON status: one remote host that the batch is waiting for, and the reason.
///
/// The scheduler identifies a host only by a numeric key. `KeyNames` finds the name by reading one of the host's tasks
/// from the journal.
struct AwaitedHost {
  /// A younger batch reports no host, which saves the journal read for the host's name.
  private static let minimumAge = Duration.seconds(1)

  private let host: String
  /// Nil if the batch is waiting for the host's response.
  private let reason: WaitingReason?

  /// Returns nil if the batch is not waiting for a host, or while the host's name is still being read. A later call
  /// then finds the name.
  init?(of batch: BatchRecord, _ dispatcher: Dispatcher, _ keyNames: KeyNames, at now: Instant) {
    guard batch.outcome == nil, now - batch.createdInstant >= Self.minimumAge else { return nil }
    let progress = dispatcher.progress(of: batch)
    // Choose the reason in this order:
    // 1. `.hostDown`, if any task waits for a host that is down.
    // 2. Nil, if tasks are running, because the batch is then waiting for a host's response.
    // 3. The reason that the scheduler reports for the batch.
    let reason: WaitingReason? =
      progress.waiting.byName["host_down"] != nil ? .hostDown : progress.counts.running > 0 ? nil : progress.waitingFor
    var backingOffIndex: Int?
    switch reason {
    // These reasons have nothing to do with a remote host.
    case .capacity, .taskType, .tags, .nodeSuspect, .paused, .delay: return nil
    // A task that is backing off between attempts is in no scheduler queue, so look among the failing attempts.
    case .backoff:
      backingOffIndex = batch.failingAttempts(progress, at: now)?.groups.lazy.flatMap(\.examples).first {
        dispatcher.task($0, of: batch)?.waitingFor?.name == reason?.name
      }
    case .hostDown, .limit, .dns, .connection, nil: break
    }
    guard let index = dispatcher.scheduler.exampleTask(of: batch.id, waitingFor: reason) ?? backingOffIndex,
      let key = dispatcher.scheduler.status(ofTask: index, in: batch.id)?.key
    else { return nil }
    keyNames.load([KeyNames.Example(key: key, batch: batch.id, index: index)])
    guard let keyName = keyNames[key] else { return nil }
    host = keyName.name
    self.reason = reason
  }

  func write(into document: inout JSONWriter) {
    document.object("awaited") {
      $0.member("host", host)
      $0.member("reason", reason?.name ?? "response")
    }
  }
}
