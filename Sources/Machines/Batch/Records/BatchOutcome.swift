package import Clockwork
package import JSON
package import Messages

/// The final summary of a batch. It is stored as one record, so that a starting coordinator does not have to read the
/// logs of finished batches.
package struct BatchOutcome: Sendable, Equatable {
  package var progress: BatchProgress
  package var finishedAt: Timestamp
  /// The total time for which coordinators had run on this journal when the batch ended, in milliseconds. This clock
  /// stops during downtime. It is 0 if the first release wrote the record.
  package var uptimeAtEnd: Int64
  /// The sequence number of the last result.
  package var resultCount: Int
  /// The number of results from each node.
  package var nodeCounts: [String: Int]
  /// Task durations, in microseconds.
  package var durations: Histogram
  /// A description of any corruption that was found in the batch's logs. Nil if there was none.
  package var corruptionReport: String?
  /// The batch's errors, grouped by cause. Nil if an earlier release wrote the record.
  package var errors: ErrorGroups?
  /// The results' warnings, counted by code. Empty if an earlier release wrote the record.
  package var warnings = WarningCounts()
  /// The HTTP responses, counted by status. Empty if an earlier release wrote the record.
  package var responses = ResponseCounts()
  /// The settings that the client changed after submission. They also apply when the failed tasks are retried.
  package var change: BatchChange
  /// The waits that may outlast the batch: pauses that servers requested with `Retry-After`, and the intervals that
  /// rate limits require between task starts.
  package var pauses: StoredPauses
  /// A task's result can add more tasks (child tasks) to its batch. This counts the child tasks that were added or
  /// skipped, including counts inherited from a batch that this batch retries. Nil if there are none.
  package internal(set) var growth: BatchGrowth?

  package init(
    progress: BatchProgress, finishedAt: Timestamp, resultCount: Int, nodeCounts: [String: Int], durations: Histogram,
    uptimeAtEnd: Int64 = 0, corruptionReport: String? = nil, errors: ErrorGroups? = nil,
    change: BatchChange = BatchChange(),
    pauses: StoredPauses = StoredPauses()
  ) {
    self.uptimeAtEnd = uptimeAtEnd
    self.errors = errors
    self.change = change
    self.pauses = pauses
    self.progress = progress
    self.finishedAt = finishedAt
    self.resultCount = resultCount
    self.nodeCounts = nodeCounts
    self.durations = durations
    self.corruptionReport = corruptionReport
  }

  private static let finalStates: [TaskState] = [.ok, .error, .cancelled, .unknown]

  /// Decodes an outcome. Returns nil if the JSON is not a valid outcome.
  package init?(_ json: JSONValue) {
    guard let finished = json["finished_ms"]?.int, let resultCount = json["results"]?.int else { return nil }
    var progress = BatchProgress()
    for state in Self.finalStates {
      guard let count = json[state.name]?.int, count >= 0 else { return nil }
      progress.counts.add(state, count)
    }
    progress.retried = json["retried"]?.int ?? 0
    progress.hedged = json["hedged"]?.int ?? 0
    progress.isCancelled = json["is_cancelled"]?.bool ?? false
    var nodes: [String: Int] = [:]
    json["nodes"]?.forEachMember { key, value in nodes[key.string] = value.int }
    let buckets = (json["durations"]?.elements ?? []).compactMap { pair -> (bucket: Int, count: UInt64)? in
      guard let numbers = pair.elements, numbers.count == 2, let bucket = numbers[0].int, let count = numbers[1].int,
        count >= 0
      else { return nil }
      return (bucket, UInt64(count))
    }
    self.init(
      progress: progress, finishedAt: Timestamp(milliseconds: Int64(finished)), resultCount: resultCount,
      nodeCounts: nodes,
      durations: Histogram(buckets: buckets, maximum: UInt64(max(0, json["longest"]?.int ?? 0))),
      uptimeAtEnd: Int64(json["worked_ms"]?.int ?? 0), corruptionReport: json["damage"]?.string,
      errors: json["errors"].map { ErrorGroups($0, ungroupedCount: json["other_errors"]?.int ?? 0) },
      change: json["change"].flatMap { try? BatchChange($0) } ?? BatchChange(), pauses: StoredPauses(json["pauses"]))
    warnings = WarningCounts(in: json)
    responses = ResponseCounts(in: json)
    growth = json["growth"].flatMap(BatchGrowth.init)
  }

  package func write(into writer: inout JSONWriter) {
    writer.member("finished_ms", finishedAt.milliseconds)
    writer.member("worked_ms", uptimeAtEnd)
    writer.member("results", resultCount)
    for state in Self.finalStates { writer.member(state.name, progress.counts[state]) }
    writer.member("retried", progress.retried)
    writer.member("hedged", progress.hedged)
    writer.member("is_cancelled", progress.isCancelled)
    writer.object("nodes") { nodes in
      for (name, count) in nodeCounts.sorted(by: { $0.key < $1.key }) { nodes.member(name, count) }
    }
    writer.array("durations") { array in
      for (bucket, count) in durations.nonEmptyBuckets {
        array.array {
          $0.int(bucket)
          $0.int(count)
        }
      }
    }
    writer.member("longest", durations.maximum)
    writer.member("damage", ifPresent: corruptionReport)
    if !change.isEmpty {
      writer.object("change") {
        change.write(into: &$0)
        change.queue.writeWithCursors(into: &$0)
      }
    }
    if !pauses.isEmpty { writer.object("pauses") { pauses.write(into: &$0) } }
    writer.member("growth", ifPresent: growth?.json)
    warnings.write(into: &writer)
    responses.write(into: &writer)
    guard let errors else { return }
    writer.array("errors") { errors.write(into: &$0) }
    if errors.ungroupedCount > 0 { writer.member("other_errors", errors.ungroupedCount) }
  }
}
