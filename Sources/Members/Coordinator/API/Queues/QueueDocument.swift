import Batch
import Clockwork
import JSON

/// The JSON body of `GET /queues/{name}`. A queue is a chain of batches (segments), and the counts and sizes cover the
/// segments that retention has not deleted yet.
struct QueueDocument {
  private let queue: QueueRecord
  private let dispatcher: Dispatcher

  init(_ queue: QueueRecord, _ dispatcher: Dispatcher) {
    self.queue = queue
    self.dispatcher = dispatcher
  }

  var bytes: [UInt8] { Array(JSONValue.object { write(into: &$0) }.bytes) }

  /// A short form for frequent requests. It omits the settings, and also the segments and dead letters (failed tasks),
  /// which grow with the retention limit `--keep`.
  ///
  /// - Parameters:
  ///   - receipt: the indexes that newly added tasks received.
  ///   - segment: the segment that accepted those tasks.
  func bytes(receipt: TaskReceipt?, in segment: UUIDv7?) -> [UInt8] {
    var writer = JSONWriter()
    writer.bytes.reserveCapacity(512)
    writer.object {
      writeSummary(into: &$0)
      $0.member("batch", ifPresent: segment?.text)
      receipt?.write(into: &$0)
    }
    return writer.bytes
  }

  func write(into object: inout JSONWriter) {
    writeSummary(into: &object)
    queue.settings.write(into: &object)
    object.member("oldest_task_s", queue.longestWait.inSeconds.rounded())
    object.member("refusals", queue.backpressure.refusals)
    object.member("dead_letters", queue.deadLetterCount)
    if queue.deadLetters.dropped > 0 { object.member("dead_letters_dropped", queue.deadLetters.dropped) }
    object.array("cursors") { array in
      for (name, unread) in queue.chain.unreadCounts {
        array.object {
          $0.member("name", name)
          $0.member("unread", unread)
        }
      }
    }
    object.array("segments") { array in
      for segment in queue.chain.segments { array.object { write(segment, into: &$0) } }
    }
  }

  private func writeSummary(into object: inout JSONWriter) {
    let unfinished = queue.unfinished
    let finished = queue.chain.finished
    let unfinishedBytes = queue.unfinishedBytes
    var counts = finished.counts
    var missingTypes = Set<String>()
    for segment in unfinished {
      let progress = dispatcher.progress(of: segment, explainsWaiting: false)
      counts.add(progress.counts)
      missingTypes.formUnion(progress.missingTaskTypes)
    }
    object.member("name", queue.name)
    object.member("owner", ifPresent: queue.owner)
    object.member("hold", queue.chain.holdsResults)
    if unfinished.contains(where: \.isPaused), !unfinished.contains(where: \.awaitsStopReason) {
      object.member("paused", true)
    }
    object.member("stop_reason", ifPresent: unfinished.lazy.compactMap(\.shownStopReason).first)
    // A segment is in doubt, and paused, if another coordinator may already have run some of its tasks.
    object.member("in_doubt", ifPresent: unfinished.lazy.compactMap(\.pendingDoubt).first?.cause.rawValue)
    if let current = queue.current {
      if !current.manifest.secretNames.isEmpty { object.member("secret_names", current.manifest.secretNames) }
      current.change.write(into: &object)
    }
    object.member("total", counts.total)
    BatchDocument.write(counts, into: &object)
    if !missingTypes.isEmpty { object.member("missing_task_types", missingTypes.sorted()) }
    object.member("bytes", finished.bytes + unfinishedBytes)
    object.member("unacknowledged_bytes", ifPresent: queue.unacknowledgedBytes)
    // The queue's ID is a UUIDv7, which contains its creation time.
    object.member("created_at", queue.membership.queue.time.rfc3339)
  }

  private func write(_ segment: QueueChain.Segment, into object: inout JSONWriter) {
    object.member("number", segment.number)
    object.member("batch", segment.id.text)
    if segment.kind == .delayed { object.member("delayed", true) }
    if let outcome = segment.end {
      object.member("state", outcome.isCancelled ? "cancelled" : "done")
      object.member("total", outcome.counts.total)
      object.member("bytes", outcome.bytes)
    } else if let batch = queue.batch(of: segment) {
      object.member("state", "running")
      object.member("total", batch.total)
      object.member("bytes", batch.journal.account.footprint.stored)
    }
  }
}
