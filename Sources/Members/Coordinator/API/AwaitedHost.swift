import Batch
import Clockwork
import JSON

/// `awaited` in a batch's document: one host that holds the batch up, and why.
struct AwaitedHost {
  /// A shorter batch is spared the journal read that finds a host's name.
  private static let minimumAge = Duration.seconds(1)

  private let host: String
  /// Nil for a response.
  private let reason: WaitingReason?

  /// Also nil while the host's name is being read; a later call has it.
  init?(of batch: BatchRecord, _ dispatcher: Dispatcher, _ keyNames: KeyNames, at now: Instant) {
    guard batch.outcome == nil, now - batch.createdInstant >= Self.minimumAge else { return nil }
    let progress = dispatcher.progress(of: batch)
    let reason: WaitingReason? =
      progress.waiting.byName["host_down"] != nil ? .hostDown : progress.counts.running > 0 ? nil : progress.waitingFor
    var retried: Int?
    switch reason {
    case .capacity, .taskType, .tags, .nodeSuspect, .paused, .delay: return nil
    // A task between two attempts is in no queue.
    case .backoff:
      retried = batch.failingAttempts(progress, at: now)?.groups.lazy.flatMap(\.examples).first {
        dispatcher.task($0, of: batch)?.waitingFor?.name == reason?.name
      }
    case .hostDown, .limit, .dns, .connection, nil: break
    }
    guard let index = dispatcher.scheduler.exampleTask(of: batch.id, waitingFor: reason) ?? retried,
      let key = dispatcher.scheduler.status(ofTask: index, in: batch.id)?.key
    else { return nil }
    keyNames.learn([KeyNames.Example(key: key, batch: batch.id, index: index)])
    guard let known = keyNames[key] else { return nil }
    (host, self.reason) = (known.name, reason)
  }

  func write(into document: inout JSONWriter) {
    document.object("awaited") {
      $0.member("host", host)
      $0.member("reason", reason?.name ?? "response")
    }
  }
}
