import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Handles `/batches/{id}/results`, `/batches/{id}/summary` and `/batches/{id}/errors`.
///
/// A result's `seq` is its position in completion order, starting at 1. Redaction masks credentials for callers that
/// may not see them.
///
/// Guarded by: the loop's thread.
final class ResultEndpoints {
  private let dispatcher: Dispatcher
  private let retention: BatchRetention
  private let uptime: CumulativeUptime
  private let keeper: ResultKeeper
  private let fencing: Fencing
  private let renderer: BatchRenderer

  init(
    dispatcher: Dispatcher, retention: BatchRetention, uptime: CumulativeUptime, keeper: ResultKeeper, fencing: Fencing,
    renderer: BatchRenderer
  ) {
    self.dispatcher = dispatcher
    self.retention = retention
    self.uptime = uptime
    self.keeper = keeper
    self.fencing = fencing
    self.renderer = renderer
  }

  func list(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    let query = RequestQuery(exchange)
    let follows = try query.flag("follow")
    let selection = try ResultSelection(query)
    let after = try query.integer("after", in: 0...Int.max, fallback: 0)
    var order = ResultStream.Order.completion(after: after)
    if try query.choice("order", of: ["completion", "index"]) == "index" {
      guard query["after"] == nil else {
        throw .badRequest("?after= applies to completion order; omit it with ?order=index.")
      }
      order = .index(from: try query.integer("from", in: 0...Int.max, fallback: 0))
    } else if query["from"] != nil {
      throw .badRequest("?from= is an index and requires ?order=index; for completion order, use ?after=.")
    }
    let sendsHeartbeats = try query.flag("heartbeat")
    guard !sendsHeartbeats || selection.format == .lines else {
      throw .badRequest("?heartbeat= sends empty lines, which would be rows in CSV; omit it with ?format=csv.")
    }
    let options = ResultStream.Options(order: order, selection: selection, follows: follows)
    stream(batch, options, to: exchange).start(sendsHeartbeats: sendsHeartbeats)
  }

  /// Responds to a submission with all results of its batch as they arrive, and then with the batch's summary.
  func follow(_ batch: BatchRecord, _ exchange: HTTPExchange, headers: HTTPHeaders) {
    stream(batch, ResultStream.Options(follows: true, endsWithSummary: true), to: exchange).start(headers: headers)
  }

  private func stream(_ batch: BatchRecord, _ options: ResultStream.Options, to exchange: HTTPExchange) -> ResultStream
  {
    ResultStream(
      exchange, batch, options, dispatcher: dispatcher, retention: retention, uptime: uptime, keeper: keeper,
      fencing: fencing, renderer: renderer)
  }

  /// Responds with the number of results for each value of the field that `?by=` names (`status` by default).
  func summarize(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    let by = RequestQuery(exchange)["by"]
    if let by, by.contains(",") { throw .badParameter("by", by, "one field, such as value.status") }
    var summary = ResultSummary(by: by.map { $0.split(separator: ".").map(String.init) } ?? [])
    let respond = {
      var writer = JSONWriter()
      writer.object {
        Self.write(batch, into: &$0)
        summary.write(into: &$0)
        $0.object("duration_ms") { BatchDocument.writeDurations(batch.durations, into: &$0) }
      }
      exchange.respond(json: writer.bytes)
    }
    // The batch keeps a running summary by status. Scan the results unless that summary is the one requested, is
    // complete, and needs no redaction.
    guard by ?? "status" == "status", batch.summary.resultCount == batch.resultCount, batch.corruption == nil,
      !exchange.needsRedaction
    else {
      return ResultScan(batch, exchange, visit: { summary.addResult($0) }, then: respond).readNext()
    }
    summary = batch.summary
    respond()
  }

  /// Responds with the batch's errors, grouped by similarity.
  func listErrors(_ batch: BatchRecord, _ exchange: HTTPExchange) {
    gatherErrors(of: batch, for: exchange, redacts: exchange.needsRedaction) { exchange.respond(json: $0) }
  }

  /// Builds the JSON of the batch's error groups. The groups are normally kept up to date as results arrive. Only a
  /// batch that ended under an earlier release needs a scan of its results.
  func gatherErrors(
    of batch: BatchRecord, for exchange: HTTPExchange, redacts: Bool, _ then: @escaping ([UInt8]) -> Void
  ) {
    let finish = { [dispatcher] (errors: ErrorGroups) in
      var document = ErrorsDocument(errors, of: batch, dispatcher, at: exchange.loop.now)
      guard redacts else { return then(document.bytes) }
      // Each group is redacted with the credentials of its first example task.
      ResultRedaction(
        document.groups.map { ($0["examples"]?.elements?.first?.int ?? 0, $0) }, of: batch, on: exchange.loop
      ) { groups in
        guard let groups else { return exchange.respond(.unreadable) }
        document.groups = groups
        then(document.bytes)
      }.run()
    }
    if let errors = batch.errors { return finish(errors) }
    var errors = ErrorGroups()
    let created = batch.createdAt
    ResultScan(batch, exchange) {
      errors.add(result: $0, of: created)
    } then: {
      batch.errors = errors
      finish(errors)
    }.readNext()
  }

  /// Writes the members that identify the batch at the start of a summary or an error list.
  static func write(_ batch: BatchRecord, into writer: inout JSONWriter) {
    writer.member("id", batch.id.text)
    writer.member("state", BatchDocument.state(of: batch))
    writer.member("total", batch.total)
  }
}

/// Scans all results of a batch to build one response. It reads one chunk per event loop iteration, and processes large
/// chunks on a background thread.
///
/// Guarded by: the loop's thread, except while a background thread processes a chunk. The two never run at once.
private final class ResultScan: @unchecked Sendable {
  private let batch: BatchRecord
  private let exchange: HTTPExchange
  private let visit: (JSONValue) -> Void
  private let completion: () -> Void
  /// The completion-order position of the last result that was read.
  private var seq = 0

  /// - Parameter visit: called for each result. It may run on a background thread, so it must not access event loop
  ///   state.
  init(
    _ batch: BatchRecord, _ exchange: HTTPExchange, visit: @escaping (JSONValue) -> Void,
    then completion: @escaping () -> Void
  ) {
    self.batch = batch
    self.exchange = exchange
    self.visit = visit
    self.completion = completion
  }

  func readNext() {
    guard exchange.isOpen else { return }
    guard seq < batch.resultCount else { return completion() }
    let last = batch.resultCount
    batch.journal.readResults(after: seq, through: last, upTo: CoordinatorLimits.resultReadBytes) { [self] read in
      guard case .success(let lines) = read else { return exchange.respond(.unreadable) }
      // An empty read means that the remaining results are unreadable. The response then covers only those read so far.
      seq = lines.last?.seq ?? last
      guard exchange.needsRedaction else { return process(at: lines) }
      ResultRedaction(lines: lines, of: batch, on: exchange.loop) { [self] redacted in
        if let redacted { process(at: redacted) } else { exchange.respond(.unreadable) }
      }.run()
    }
  }

  /// Calls `visit` for each result of a chunk, and then schedules the next read.
  private func process(at lines: [ResultLine]) {
    let visitAll: @Sendable () -> Void = { [self] in
      for line in lines { visit(JSONValue(trusted: line.bytes.dropLast())) }
    }
    BackgroundThread.offloadIfLarge(lines.reduce(0) { $0 + $1.bytes.count }, on: exchange.loop, visitAll) {
      [exchange] in
      exchange.loop.execute { self.readNext() }
    }
  }
}
