import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Serves `/queues` and the routes below it.
///
/// A queue is a named chain of batches (segments). Producers add tasks to an open segment, and a rotation closes that
/// segment and starts a new one. Consumers read results with a cursor and acknowledge them. Failed tasks are retained
/// as dead letters.
///
/// Guarded by: the loop's thread.
final class QueueEndpoints {
  /// The maximum `?wait=` of a long poll, in seconds.
  private static let maxWaitSeconds = 300.0
  /// A page of the queue list ends with the queue that brings its total number of segments and cursors to this limit.
  private static let maxSegmentsPerPage = 10_000

  private let queues: QueueRegistry
  private let registry: BatchRegistry
  private let keys: IdempotencyKeys
  private let batchQuota: BatchQuota
  private let uptime: CumulativeUptime
  private let journal: Journal
  private let dispatcher: Dispatcher
  private let keeper: ResultKeeper
  /// Reports whether another coordinator has taken over, in which case this one's data is stale.
  private let fencing: Fencing
  private let changer: BatchChanger
  private let admission: TaskAddition.Admission
  private let log: Log

  init(
    queues: QueueRegistry, registry: BatchRegistry, keys: IdempotencyKeys, batchQuota: BatchQuota,
    uptime: CumulativeUptime, journal: Journal, dispatcher: Dispatcher, keeper: ResultKeeper, fencing: Fencing,
    changer: BatchChanger, admission: TaskAddition.Admission, log: Log
  ) {
    self.queues = queues
    self.registry = registry
    self.keys = keys
    self.batchQuota = batchQuota
    self.uptime = uptime
    self.journal = journal
    self.dispatcher = dispatcher
    self.keeper = keeper
    self.fencing = fencing
    self.changer = changer
    self.admission = admission
    self.log = log
  }

  func serve(_ exchange: HTTPExchange, _ route: CoordinatorRoute, isDraining: Bool) throws(Problem) {
    switch (route, exchange.request.method) {
    case (.queue, "PUT") where isDraining, (.queueTasks, "POST") where isDraining, (.queueRetry, _) where isDraining:
      throw QueueProblem.draining
    case (.queue(let name), "PUT"): try create(name, exchange)
    case (.queue(let name), "PATCH"): try change(name, exchange)
    case (.queue(let name), "DELETE"): try drop(name, exchange)
    case (.queue(let name), _): try show(name, exchange)
    case (.queueTasks(let name), "DELETE"): try purge(name, exchange)
    case (.queueTasks(let name), _): try add(to: name, exchange)
    case (.queueResults(let name), _): try results(of: name, exchange)
    case (.queueAck(let name), _): try acknowledge(name, exchange)
    case (.queueCursors(let name), _): try forgetCursor(of: name, exchange)
    case (.queueErrors(let name), "DELETE"): try deadLetterRemoval(in: find(name, exchange), exchange).discard()
    case (.queueRetry(let name), _): try retry(name, exchange)
    case (.queueErrors(let name), _): try DeadLetterReport(of: find(name, exchange), exchange, fencing).listErrors()
    case (.queueRetryable(let name), _):
      try DeadLetterReport(of: find(name, exchange), exchange, fencing).previewRetry()
    default: try list(exchange)
    }
  }

  /// - Parameter permission: the permission that the caller needs, unless the request is read-only.
  private func find(_ name: String, _ exchange: HTTPExchange, needing permission: QueuePermission = .manage)
    throws(Problem)
    -> QueueRecord
  {
    try Self.check(name)
    guard let queue = queues[name] else { throw QueueProblem.missing(name) }
    if !exchange.request.isSafe { try permission.check(exchange.caller, at: queue) }
    return queue
  }

  private static func check(_ name: String) throws(Problem) {
    // Queue names follow the same rules as the names of pools (collections of task inputs).
    guard PoolName.isValid(name) else {
      throw .badRequest("'\(name)' is not a valid queue name: use \(PoolName.form).")
    }
  }

  /// Reads a short body, and responds with the problem that `handle` throws.
  private func withBody(_ exchange: HTTPExchange, _ handle: @escaping ([UInt8]) throws(Problem) -> Void) {
    exchange.collectBody(upTo: CoordinatorLimits.maxChangeBytes) { result in
      do throws(Problem) { try handle(try result.mapError { Problem($0) }.get()) } catch { exchange.respond(error) }
    }
  }

  // MARK: Queues

  private func show(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    exchange.respond(json: QueueDocument(try find(name, exchange), dispatcher).bytes)
  }

  /// Lists the queues in name order. `next` in the response is the `?after=` of the following page.
  private func list(_ exchange: HTTPExchange) throws(Problem) {
    let query = RequestQuery(exchange)
    let limit = try query.integer(
      "limit", in: 1...CoordinatorLimits.maxPageSize, fallback: CoordinatorLimits.defaultPageSize)
    let remaining = queues.sortedByName.drop { $0.name <= query["after"] ?? "" }
    var segments = 0
    let page = remaining.prefix(limit).prefix { queue in
      defer { segments += queue.chain.segments.count + queue.chain.cursors.count }
      return segments < Self.maxSegmentsPerPage
    }
    var writer = JSONWriter()
    writer.object { document in
      document.array("queues") { for queue in page { $0.object { QueueDocument(queue, dispatcher).write(into: &$0) } } }
      if remaining.count > page.count { document.member("next", ifPresent: page.last?.name) }
    }
    exchange.respond(json: writer.bytes)
  }

  private func create(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    try Self.check(name)
    withBody(exchange) { [self] body throws(Problem) in
      let options = try QueueOptions(of: name, exchange, body: body)
      guard queues[name] == nil else { return try confirm(name, options, isNew: false, exchange) }
      try batchQuota.admitBatch(of: exchange.caller)
      queues.create(name, holds: options.holdsResults, options: options.digest, options.configuration) {
        [self] isNew, failure in
        if let failure { return exchange.respond(failure) }
        do throws(Problem) { try confirm(name, options, isNew: isNew, exchange) } catch { exchange.respond(error) }
      }
    }
  }

  /// Responds to a `PUT` with the queue, or throws if the queue exists with different options. The values of its
  /// secrets are not options: they are replaced, so that a rotated key takes effect.
  private func confirm(_ name: String, _ options: QueueOptions, isNew: Bool, _ exchange: HTTPExchange) throws(Problem) {
    let queue = try find(name, exchange)
    // The queue stores a hash of the options that it was created with.
    guard queue.membership.optionsDigest == options.digest else { throw QueueProblem.optionsMismatch(name) }
    let secrets = options.configuration.secrets
    guard isNew || queue.unfinished.allSatisfy({ admission.secrets.has(secrets, for: $0.id) }) else {
      return try apply(ChangeDocument(secrets: secrets), to: queue, exchange)
    }
    exchange.respond(
      status: isNew ? 201 : 200, headers: ["Location": "/queues/\(name)"], json: QueueDocument(queue, dispatcher).bytes)
  }

  private func change(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    let queue = try find(name, exchange)
    try exchange.requireJSONBody()
    withBody(exchange) { [self] body throws(Problem) in try apply(ChangeDocument(body, of: .queue), to: queue, exchange)
    }
  }

  private func apply(_ document: ChangeDocument, to queue: QueueRecord, _ exchange: HTTPExchange) throws(Problem) {
    guard !queue.isDropped else { throw QueueProblem.missing(queue.name) }
    let request = ChangeRequest(document: document, exchange: exchange) { queue.unfinished }
    try changer.start(request, auditedAs: .queue(queue.name)) { [dispatcher] in QueueDocument(queue, dispatcher).bytes }
  }

  /// Deletes a queue. Responds once its segments are deleted. If cancelling them takes long, responds shortly after the
  /// deletion is durable, because a restart would then complete it.
  private func drop(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    let queue = try find(name, exchange)
    // Wait for any rotation in progress, which a full disk must not hold up.
    let revokeReserve = journal.grantReserve(to: queue.unfinished)
    queue.whenSettled { [self] failure in
      revokeReserve()
      if let problem = queue.isDropped ? QueueProblem.missing(name) : failure { return exchange.respond(problem) }
      log.audit(.dropQueue, name, by: exchange)
      // `response` fires once, so whichever of the two `resumeAll` calls comes first sends the response.
      let response = WaitList(on: exchange.loop)
      response.wait { if let problem = $0 { exchange.respond(problem) } else { exchange.respond(status: 204) } }
      queues.drop(queue) { [loop = exchange.loop] progress in
        guard progress == .durable else { return response.resumeAll(nil) }
        loop.schedule(after: CoordinatorLimits.cancelResponseTimeout) { response.resumeAll(nil) }
      }
    }
  }

  // MARK: Tasks and results

  private func add(to name: String, _ exchange: HTTPExchange) throws(Problem) {
    let queue = try find(name, exchange, needing: .add)
    try addition(to: queue, exchange).start(exchange, admission)
  }

  /// Wraps the queue as the destination of the tasks that one request adds.
  private func addition(to queue: QueueRecord, _ exchange: HTTPExchange) -> QueueAddition {
    QueueAddition(queue: queue, dispatcher: dispatcher, keys: keys, loop: exchange.loop)
  }

  /// Cancels the queue's tasks that have not started, but keeps the queue.
  private func purge(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    let queue = try find(name, exchange)
    try QueuePurge(of: queue, exchange, dispatcher: dispatcher, keeper: keeper, journal: journal, log: log)
      .start()
  }

  /// Adds the selected dead letters to the queue again.
  private func retry(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    let queue = try find(name, exchange)
    let addition = addition(to: queue, exchange)
    try admission.check(BatchOptions(of: .addition, Query(), exchange.request.headers).secrets, for: addition)
    try deadLetterRemoval(in: queue, exchange).retry(through: addition, admission)
  }

  private func deadLetterRemoval(in queue: QueueRecord, _ exchange: HTTPExchange) throws(Problem) -> DeadLetterRemoval {
    try DeadLetterRemoval(in: queue, exchange, journal: journal, fencing: fencing, log: log)
  }

  /// Responds with the page of results after the `?after=` cursor. With `?wait=`, it long-polls if there are none yet.
  private func results(of name: String, _ exchange: HTTPExchange) throws(Problem) {
    let queue = try find(name, exchange)
    let query = RequestQuery(exchange)
    let wait = query["wait"] ?? "0"
    guard let seconds = Double(wait), (0...Self.maxWaitSeconds).contains(seconds) else {
      throw .badParameter("wait", wait, "from 0 to \(Int(Self.maxWaitSeconds)) seconds")
    }
    let after = query["after"] ?? ""
    guard let cursor = after.isEmpty ? queue.chain.oldestCursor : QueueCursor(after) else {
      throw .badParameter("after", String(after.prefix(60)), "the cursor of an earlier page")
    }
    // With stale data, a valid cursor could be rejected as not belonging to this queue.
    if let refusal = fencing.refusal { throw refusal }
    CursorCheck(queue: queue, registry: registry).verify(cursor) { [self] checked in
      switch checked {
      case .failure(let problem): exchange.respond(problem)
      case .success(let cursor):
        QueuePage(
          of: queue, after: cursor, wait: .seconds(seconds), exchange, registry: registry, uptime: uptime,
          keeper: keeper, fencing: fencing
        ).read()
      }
    }
  }

  /// Records that the consumer has processed the results up to the cursor in the body.
  private func acknowledge(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    let queue = try find(name, exchange, needing: .acknowledge)
    try exchange.requireJSONBody()
    withBody(exchange) { [self] body throws(Problem) in
      let request = try AcknowledgementBody(body)
      // A consumer begins with an acknowledgement, so no page has verified its cursor yet.
      CursorCheck(queue: queue, registry: registry).verify(request.cursor ?? queue.chain.oldestCursor) {
        [dispatcher] checked in
        do throws(Problem) {
          try queue.acknowledge(try checked.get(), as: request.name) { problem in
            if let problem { return exchange.respond(problem) }
            exchange.respond(json: QueueDocument(queue, dispatcher).bytes(receipt: nil, in: nil))
          }
        } catch { exchange.respond(error) }
      }
    }
  }

  /// Removes the cursor `?name=`, so that the queue keeps no more results for it.
  private func forgetCursor(of name: String, _ exchange: HTTPExchange) throws(Problem) {
    let queue = try find(name, exchange)
    guard let cursor = RequestQuery(exchange)["name"], !cursor.isEmpty else {
      throw .badRequest("?name= must be the name of one of the queue's cursors.")
    }
    if let failure = journal.reserveFailure { throw .noSpace(failure) }
    try queue.forgetCursor(named: cursor) { [dispatcher] problem in
      if let problem {
        exchange.respond(problem)
      } else {
        exchange.respond(json: QueueDocument(queue, dispatcher).bytes)
      }
    }
    log.audit(.forgetCursor, name, detail: cursor, by: exchange)
  }

  // MARK: Segments by their batch ID

  /// Rejects batch requests that would interfere with a queue. Only the queue may add tasks to its segments, and only a
  /// rotation or the queue's deletion may end a segment that is in use.
  func checkSegment(_ route: CoordinatorRoute, method: String) throws(Problem) {
    guard let id = route.batch else { return }
    switch (route, method) {
    case (.tasks, "POST"), (.code, _):
      if case .segment(let queue)? = registry[id]?.manifest.kind { throw QueueProblem.segmentInUse(of: queue.name) }
    case (.close, _), (.batch, "DELETE"):
      if let queue = queues.locate(id)?.queue, queue.isInUse(id) { throw QueueProblem.segmentInUse(of: queue.name) }
    default: break
    }
  }
}
