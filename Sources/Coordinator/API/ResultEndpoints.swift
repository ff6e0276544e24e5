import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// `/batches/{id}/results` and `/batches/{id}/summary`.
///
/// Guarded by: the loop's thread.
final class ResultEndpoints {
  let dispatcher: Dispatcher

  init(dispatcher: Dispatcher) { self.dispatcher = dispatcher }

  func list(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    let query = RequestQuery(exchange)
    let follows = try query.flag("follow")
    let selection = try ResultSelection(query)
    let after = try query.whole("after", in: 0...Int.max, otherwise: 0)
    var order = ResultStream.Order.completion(after: after)
    if try query.choice("order", of: ["completion", "index"]) == "index" {
      guard query["after"] == nil else {
        throw .badRequest("?after= counts in the order of completion; leave it out with ?order=index.")
      }
      order = .index
    }
    ResultStream(exchange, batch, dispatcher, order: order, selection: selection, follows: follows).start()
  }

  func summarize(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    let fields = RequestQuery(exchange).items.filter { $0.name == "by" }.map { $0.value }
    let by = fields.first
    if fields.count > 1 || by?.contains(",") == true {
      throw .badParameter("by", fields.joined(separator: " and "), "one field, such as value.status")
    }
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
    guard by ?? "status" == "status", batch.summary.results == batch.resultCount, batch.damage == nil else {
      return ResultWalk(batch, exchange, take: { summary.take($0) }, then: respond).go()
    }
    summary = batch.summary
    respond()
  }

  /// Failures, alike ones together.
  func listErrors(_ batch: BatchRecord, _ exchange: HTTPExchange) {
    gatherErrors(of: batch, for: exchange) { exchange.respond(json: $0) }
  }

  /// Only of a batch that had ended under an earlier release are the results read.
  func gatherErrors(of batch: BatchRecord, for exchange: HTTPExchange, _ then: @escaping ([UInt8]) -> Void) {
    if let errors = batch.errors { return then(Self.document(of: errors, batch)) }
    var errors = ErrorGroups()
    let created = batch.createdAt
    ResultWalk(batch, exchange) {
      errors.add(result: $0, of: created)
    } then: {
      batch.errors = errors
      then(Self.document(of: errors, batch))
    }.go()
  }

  private static func write(_ batch: BatchRecord, into writer: inout JSONWriter) {
    writer.member("id", batch.id.text)
    writer.member("state", BatchDocument.state(of: batch))
    writer.member("total", batch.total)
  }

  private static func document(of errors: ErrorGroups, _ batch: BatchRecord) -> [UInt8] {
    var writer = JSONWriter()
    writer.object {
      write(batch, into: &$0)
      $0.member("failed", errors.count)
      $0.array("groups") { array in
        for group in errors.groups.sorted(by: { $0.count > $1.count }) { write(group, into: &array) }
      }
      $0.member("others", errors.others)
    }
    return writer.bytes
  }

  private static func write(_ group: ErrorGroups.Group, into array: inout JSONWriter) {
    array.object {
      $0.member("count", group.count)
      $0.member("code", group.code)
      $0.member("host", ifPresent: group.host)
      $0.member("http_status", ifPresent: group.httpStatus)
      $0.member("message", group.message)
      $0.member("first_at", group.firstAt.rfc3339)
      $0.member("last_at", group.lastAt.rfc3339)
      $0.member("nodes", group.nodes)
      $0.array("examples") { examples in for index in group.examples { examples.int(index) } }
    }
  }
}

/// Reads all results of a batch for one answer: a piece each turn of the loop, and what is long beside it.
///
/// Guarded by: the loop's thread; each turn hands it to the next, or to the thread that looks at a piece.
private final class ResultWalk: @unchecked Sendable {
  private let batch: BatchRecord
  private let exchange: HTTPExchange
  private let take: (JSONValue) -> Void
  private let answer: () -> Void
  private var seq = 0

  /// - Parameter take: looks at a result; it may touch nothing that is the loop's.
  init(
    _ batch: BatchRecord, _ exchange: HTTPExchange, take: @escaping (JSONValue) -> Void,
    then answer: @escaping () -> Void
  ) {
    (self.batch, self.exchange, self.take, self.answer) = (batch, exchange, take, answer)
  }

  func go() {
    guard exchange.isOpen else { return }
    guard seq < batch.resultCount else { return answer() }
    let last = batch.resultCount
    batch.journal.readResults(after: seq, through: last, upTo: CoordinatorLimits.readBytes) { [self] read in
      guard case .success(let lines) = read else { return exchange.respond(.unreadable) }
      // Without one, what is left cannot be read: the answer tells of the rest.
      seq = lines.last?.seq ?? last
      let look: @Sendable () -> Void = { [self] in
        for line in lines { take(JSONValue(trusted: line.bytes.dropLast())) }
      }
      SideThread.compute(lines.reduce(0) { $0 + $1.bytes.count }, on: exchange.loop, look) { [exchange] in
        exchange.loop.execute { self.go() }
      }
    }
  }
}
