import Batch
import Clockwork
import Gossip
import JSON
import Loop
import Messages

/// One frame (update) of the dashboard's event stream: the cluster's current state, and a record of what was already
/// sent to viewers, so that only changes need to be encoded.
///
/// Totals come from counters that are updated incrementally and from the running batches, never from a scan of all
/// batches. A segment is a batch that belongs to a queue.
struct DashboardFrame {
  /// The cluster's current problems, as shown on the dashboard.
  struct Problems {
    /// A JSON array of the most severe cluster problems.
    var json = Array("[]".utf8)
    /// The number of further problems that are not in `json`.
    var omitted = 0
  }

  private let dispatcher: Dispatcher
  private let registry: BatchRegistry
  private let retention: BatchRetention
  private let queues: QueueRegistry
  private let journal: Journal
  private let keeper: ResultKeeper
  private let fencing: Fencing
  /// The top-level JSON members that are sent in full whenever they change.
  private var parts: [(name: String, json: [UInt8])] = []
  /// The JSON of each part as it was last sent, by name.
  private var sentParts: [String: [UInt8]] = [:]
  /// The encoded rows of the batch list, and which of them have changed since they were sent.
  private var batches = DeltaRows<UUIDv7>()
  private var batchCount = 0
  private var sentBatchCount = 0
  /// The encoded `cluster` member of the frame.
  private var cluster: [UInt8] = []
  /// The per-node data of the dashboard, and which of it has changed since it was sent.
  private var nodes = NodeCells()
  /// Results per second over the last five minutes, oldest first.
  private var rates: [Double] = []
  /// The time of the latest `update`, in RFC 3339 format.
  private var time = ""

  init(
    dispatcher: Dispatcher, registry: BatchRegistry, retention: BatchRetention, queues: QueueRegistry, journal: Journal,
    keeper: ResultKeeper, fencing: Fencing
  ) {
    self.dispatcher = dispatcher
    self.registry = registry
    self.retention = retention
    self.queues = queues
    self.journal = journal
    self.keeper = keeper
    self.fencing = fencing
  }

  /// Captures the cluster's current state.
  ///
  /// - Parameter report: the state of the cluster's members, or nil to leave it unchanged.
  mutating func update(_ report: NodesReport?, problems: Problems, at now: Instant) {
    if let report {
      cluster = cluster(report)
      nodes.update(report)
    }
    time = WallClock.now.rfc3339
    rates = keeper.tally.rates(at: now)
    parts = [
      ("cluster", cluster), ("problems", problems.json), ("problems_omitted", Self.json { $0.int(problems.omitted) }),
      ("segments", Self.json { $0.int(queues.segmentCount) }),
      ("rate_per_s", Self.json { $0.double(Self.roundedToTenths(keeper.tally.rate(at: now))) }),
      ("storage", Self.json { $0.object { retention.usage.write(into: &$0) } }),
    ]
    parts += totals(at: now)
    batchCount = registry.count
    let rows = shownBatches().map {
      BatchRow.make(of: $0, dispatcher.progress(of: $0), isSegment: queues.isSegment($0.id), at: now)
    }
    batches.replace(by: rows)
  }

  /// Returns the batches to list. The `top` command shows segments but the web dashboard hides them, so additional
  /// batches are included to fill the dashboard's list.
  private func shownBatches() -> [BatchRecord] {
    let newest = registry.shortList(of: CoordinatorLimits.maxDashboardBatches)
    guard newest.contains(where: { queues.isSegment($0.id) }) else { return newest }
    let others = registry.shortList(of: CoordinatorLimits.maxDashboardBatches, excluding: queues.isSegment)
    return newest + others.filter { batch in !newest.contains { $0 === batch } }
  }

  private func cluster(_ report: NodesReport) -> [UInt8] {
    Self.json {
      $0.object {
        $0.member("name", report.members.first { $0.isSelf }?.name ?? fencing.sender.name)
        $0.member("version", Release.version)
        $0.member("draining", dispatcher.isDraining)
        $0.key("journal")
        if let failure = journal.engine.failure { $0.string(failure.text) } else { $0.null() }
        guard let (member, expiry) = report.firstExpiry else { return }
        $0.object("certificate") {
          $0.member("member", member)
          $0.member("kind", expiry.kind.rawValue)
          $0.member("expires_at", expiry.time.rfc3339)
        }
      }
    }
  }

  /// Encodes two parts: the task counts of running and recently ended batches (`tasks`), and the reasons for waiting
  /// (`waiting`).
  private func totals(at now: Instant) -> [(name: String, json: [UInt8])] {
    let running = RunningTotals(of: registry.running, dispatcher)
    var counts = keeper.tally.recentlyEnded(at: now)
    counts.add(running.counts)
    let tasks = Self.json {
      $0.object {
        $0.member("total", counts.total)
        BatchDocument.write(counts, into: &$0)
      }
    }
    let reasons = Self.json { writer in
      writer.object { for (name, count) in running.waiting.sorted(by: { $0.key < $1.key }) { $0.member(name, count) } }
    }
    return [("tasks", tasks), ("waiting", reasons)]
  }

  // MARK: As JSON

  /// The full state, for a viewer that is new or missed the previous frame.
  var fullState: [UInt8] {
    Self.json {
      $0.object { object in
        object.member("at", time)
        object.member("full", true)
        for part in parts { object.member(part.name, raw: part.json[...]) }
        object.array("rates") { array in for rate in rates { array.double(rate) } }
        object.object("batches") {
          $0.member("count", batchCount)
          $0.array("rows") { array in for row in batches.all { array.raw(row[...]) } }
        }
        nodes.writeAll(into: &object)
      }
    }
  }

  /// Records that all viewers have just received the full state.
  mutating func markAllSent() {
    sentParts = Dictionary(uniqueKeysWithValues: parts.map { ($0.name, $0.json) })
    sentBatchCount = batchCount
    batches.markAllSent()
    nodes.markAllSent()
  }

  /// Returns the changes since the previous frame, and marks them as sent.
  mutating func takeChanges() -> [UInt8] {
    var writer = JSONWriter()
    writer.object { object in
      object.member("at", time)
      for part in parts where sentParts.updateValue(part.json, forKey: part.name) != part.json {
        object.member(part.name, raw: part.json[...])
      }
      writeBatchChanges(into: &object)
      // Always leave some space for nodes, so that many problems and batches cannot starve their updates.
      let maxBytes = max(
        CoordinatorLimits.dashboardFrameBytes, object.bytes.count + CoordinatorLimits.dashboardFrameBytes / 8)
      nodes.writeChanges(upTo: maxBytes, into: &object)
    }
    return writer.bytes
  }

  private mutating func writeBatchChanges(into object: inout JSONWriter) {
    let (rows, gone) = batches.takeChanges(upTo: CoordinatorLimits.dashboardFrameBytes * 3 / 4)
    guard !rows.isEmpty || !gone.isEmpty || batchCount != sentBatchCount else { return }
    sentBatchCount = batchCount
    object.object("batches") {
      $0.member("count", batchCount)
      $0.array("rows") { array in for row in rows { array.raw(row[...]) } }
      if !gone.isEmpty { $0.member("gone", gone.map(\.text)) }
    }
  }

  private static func json(_ body: (inout JSONWriter) -> Void) -> [UInt8] {
    var writer = JSONWriter()
    body(&writer)
    return writer.bytes
  }

  static func roundedToTenths(_ number: Double) -> Double { (number * 10).rounded() / 10 }
}
