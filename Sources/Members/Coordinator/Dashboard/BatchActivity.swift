import Batch
import Clockwork
import JSON
import Messages

/// The response of `GET /batches/{id}/activity`, which the dashboard charts. It covers a batch's last 15 minutes in
/// columns of 10 seconds, and lists the longest-running tasks and the nodes that deviate most from the average.
struct BatchActivity {
  private static let maxRunningTasks = 20
  private static let maxNodes = 20

  private let batch: BatchRecord
  private let now: Instant
  private let hosts: ArraySlice<HostTimes.Row>
  private let running: [RunningTask]
  /// Events that annotate the charts, such as a pause or a node joining.
  private let marks: [Mark]

  init(_ batch: BatchRecord, _ scheduler: Scheduler, nodeMarks: Marks, at now: Instant) {
    self.batch = batch
    self.now = now
    hosts = batch.statistics.hosts.busiest.prefix(HostTimes.maxShownRows)
    running = scheduler.oldestRunning(of: batch.id, upTo: Self.maxRunningTasks)
    marks = (nodeMarks.all + batch.marks.all).sorted { $0.at < $1.at }
  }

  /// The indexes of the tasks that `json` needs from the journal: one per host, to get its name, and the running tasks.
  var tasks: [Int] { hosts.map(\.sampleIndex) + running.map(\.index) }

  /// The number of the last column that is shown.
  private var lastColumn: Int {
    batch.outcome == nil ? HostTimes.column(at: now) : max(batch.statistics.hosts.column, 0)
  }

  private var end: Instant { HostTimes.end(ofColumn: lastColumn) }
  private var start: Instant { HostTimes.end(ofColumn: lastColumn - HostTimes.columns) }

  // MARK: As JSON

  /// - Parameter tasks: the journal's records for the indexes in `tasks`.
  func json(_ tasks: JournalTasks) -> [UInt8] {
    let specs = tasks.specs
    var writer = JSONWriter()
    writer.object { object in
      object.member("column_s", HostTimes.columnLength.inSeconds)
      object.member("columns", HostTimes.columns)
      object.member("until", batch.timestamp(of: end).rfc3339)
      object.array("hosts") { array in for host in hosts { write(host, specs[host.sampleIndex], into: &array) } }
      object.member("other_hosts", batch.statistics.hosts.others(excluding: hosts))
      object.array("outcomes") { writeOutcomes(into: &$0) }
      object.array("marks") { array in
        for mark in marks where mark.at >= max(start, batch.createdInstant) && mark.at <= end {
          write(mark, into: &array)
        }
      }
      object.array("oldest") { array in for task in running { write(task, tasks, specs, into: &array) } }
      object.array("nodes") { writeNodes(into: &$0) }
    }
    return writer.bytes
  }

  /// Converts an absolute column number to its position in the chart, which is negative if the column is too old.
  private func position(of column: Int) -> Int { column - lastColumn + HostTimes.columns - 1 }

  private func write(_ host: HostTimes.Row, _ example: TaskSpec?, into array: inout JSONWriter) {
    array.object {
      $0.key("host")
      // Zero identifies the row of tasks that have neither a host nor a rate limit key.
      if host.host != 0, let name = example?.destinationName { $0.string(name) } else { $0.null() }
      $0.member("tasks", host.count)
      $0.array("cells") { cells in
        for cell in host.cells where position(of: cell.column) >= 0 {
          cells.array {
            $0.int(position(of: cell.column))
            $0.double(cell.median)
            $0.double(cell.p90)
            $0.int(cell.count)
            $0.int(cell.failures)
          }
        }
      }
    }
  }

  private func writeOutcomes(into array: inout JSONWriter) {
    // The instant at which the last column starts.
    let moment = HostTimes.end(ofColumn: lastColumn - 1)
    for (position, counts) in batch.statistics.outcomes.list(at: moment).enumerated() where counts.ended > 0 {
      array.array {
        for number in [position, counts.ok, counts.error, counts.cancelled, counts.unknown] { $0.int(number) }
      }
    }
  }

  private func write(_ mark: Mark, into array: inout JSONWriter) {
    array.object {
      $0.member("at", batch.timestamp(of: mark.at).rfc3339)
      $0.member("kind", mark.kind.rawValue)
      $0.member("node", ifPresent: mark.node)
    }
  }

  private func write(
    _ task: RunningTask, _ tasks: JournalTasks, _ specs: [Int: TaskSpec], into array: inout JSONWriter
  ) {
    array.object {
      $0.member("index", task.index)
      $0.member("id", ifPresent: tasks[task.index]?.id.flatMap { JSONValue(trusted: $0).string }.map(Redactor().text))
      $0.member("node", task.node)
      $0.member("host", ifPresent: specs[task.index]?.destinationName)
      $0.member("running_s", max(0, (now - task.sentAt).inSeconds * 10).rounded() / 10)
    }
  }

  /// Writes the nodes, starting with those whose durations or failure rates deviate most from the batch's average.
  private func writeNodes(into array: inout JSONWriter) {
    let work = batch.statistics.nodeTotals.filter { $0.value.count > 0 }
    let all = work.values.reduce(into: BatchStatistics.NodeTotals()) { $0.add($1) }
    let nodes = work.map { (name: $0.key, work: $0.value, distance: $0.value.distance(from: all)) }
    // Sort by descending distance, and then by name.
    for node in nodes.sorted(by: { ($1.distance, $0.name) < ($0.distance, $1.name) }).prefix(Self.maxNodes) {
      array.object {
        $0.member("node", node.name)
        $0.member("tasks", node.work.count)
        $0.member("mean_ms", (node.work.mean / 10).rounded() / 100)
        $0.member("error_percent", (node.work.failureShare * 1_000).rounded() / 10)
      }
    }
  }
}

extension BatchStatistics.NodeTotals {
  mutating func add(_ other: Self) {
    count += other.count
    failures += other.failures
    microseconds += other.microseconds
  }

  /// The mean task duration, in microseconds.
  fileprivate var mean: Double { Double(microseconds) / Double(max(1, count)) }
  fileprivate var failureShare: Double { Double(failures) / Double(max(1, count)) }

  /// Scores the deviation from the average. Taking twice or half as long weighs as much as a failure rate that differs
  /// by 10 percentage points.
  fileprivate func distance(from average: Self) -> Double {
    let ratio = max(mean, 1) / max(average.mean, 1)
    return max(ratio, 1 / ratio) - 1 + (failureShare - average.failureShare).magnitude * 10
  }
}
