import Batch
import Clockwork
import JSON
import Messages

/// Encodes one batch for the dashboard's list. A row has fewer fields than `GET /batches/{id}`, because each dashboard
/// update may contain twenty rows. A segment is a batch that belongs to a queue.
enum BatchRow {
  /// Batch names and host names are truncated to this many characters.
  private static let maxNameLength = 80

  static func make(of batch: BatchRecord, _ progress: BatchProgress, isSegment: Bool, at now: Instant) -> (
    key: UUIDv7, row: DeltaRows<UUIDv7>.Row
  ) {
    let throughput = BatchDocument.throughput(of: batch, progress, at: now)
    var writer = JSONWriter()
    writer.object {
      $0.member("id", batch.id.text)
      $0.member("name", ifPresent: batch.name.map { String($0.prefix(maxNameLength)) })
      $0.member("owner", ifPresent: batch.manifest.owner)
      if isSegment { $0.member("queue", ifPresent: batch.manifest.kind.membership?.name) }
      $0.member("state", BatchDocument.state(of: batch))
      $0.member("paused", progress.isPaused && batch.outcome == nil)
      $0.member("total", batch.total)
      BatchDocument.write(progress.counts, into: &$0)
      if case let added = batch.growth.added, added > 0 { $0.member("added", added) }
      if case let count = batch.warnings.total, count > 0 { $0.member("warning_count", count) }
      $0.member("rate_per_s", throughput.rate)
      $0.key("eta_s")
      if let secondsLeft = throughput.left { $0.double(secondsLeft) } else { $0.null() }
      $0.member("waiting_for", ifPresent: progress.waitingFor?.name)
      let causes = [batch.errors, batch.failingAttempts(progress, at: now)].compactMap { $0?.largest }
      $0.member("errors_top", ifPresent: causes.max { $0.count < $1.count }.map(text))
    }
    // The state is 0 while the batch runs and 1 once it has ended. Rows whose state has changed are sent first.
    return (batch.id, DeltaRows.Row(state: batch.outcome == nil ? 0 : 1, json: writer.bytes))
  }

  private static func text(of group: ErrorGroups.Group) -> String {
    group.host.map { "\(group.code) at \($0.prefix(maxNameLength))" } ?? group.code
  }
}
