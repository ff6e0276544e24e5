internal import Clockwork
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// Handles `/tasks`, through which clients submit, list, wait for and cancel tasks directly on a node.
///
/// Guarded by: the task pool's event loop.
final class TaskEndpoints {
  private let pool: TaskPool
  /// The shared memory budget for result values that are buffered for clients.
  private let valueBudget: WaitingValues
  /// The open NDJSON submission streams.
  private var streams: [ObjectIdentifier: TaskStream] = [:]

  private let streamLimit: Int

  init(pool: TaskPool, valueBudget: WaitingValues, streamLimit: Int = Limits.maxStreams) {
    self.pool = pool
    self.valueBudget = valueBudget
    self.streamLimit = streamLimit
  }

  /// Ends all NDJSON submission streams, because the node is draining.
  func endStreams() {
    for stream in Array(streams.values) { stream.refuse(.draining) }
  }

  // MARK: POST /tasks

  /// Checks the request and the pool's capacity first, so that a request is rejected before its body is read if
  /// possible.
  func post(_ exchange: HTTPExchange) {
    do throws(Problem) {
      let wait = try TaskQuery.wait(exchange.request)
      if exchange.request.headers.contains("Idempotency-Key") { throw .needsCoordinatorForKey }
      do throws(PoolRefusal) { try pool.checkCapacity(tasks: 1, bytes: 0) } catch { throw Problem(error) }
      switch try TaskQuery.bodyFormat(exchange.request) {
      case .document: readDocument(exchange, wait)
      case .stream: readStream(exchange, wait)
      }
    } catch {
      exchange.respond(error)
    }
  }

  /// Reads a JSON body in full. Its tasks are registered only if all of them are valid.
  private func readDocument(_ exchange: HTTPExchange, _ wait: Duration?) {
    exchange.collectBody(upTo: Limits.maxRequestBodyBytes) { [self] result in
      switch result {
      case .failure(let error): exchange.respond(error)
      case .success(let bytes):
        // The body counted toward the server's buffer limit while it was collected, and must still count during
        // validation.
        try? exchange.setBufferedBytes(bytes.count)
        let document = SubmissionBodyReader(bytes, pool, isClientConnected: { exchange.isOpen }) { [self] result in
          try? exchange.setBufferedBytes(0)
          switch result {
          case .failure(let problem): exchange.respond(problem)
          case .success(let submission): register(submission, exchange, wait)
          }
        }
        document.read()
      }
    }
  }

  /// Reads an NDJSON body, and registers each task as its line arrives.
  private func readStream(_ exchange: HTTPExchange, _ wait: Duration?) {
    guard streams.count < streamLimit else { return exchange.respond(.tooManyStreams(streamLimit)) }
    let registered = RegisteredTasks(exchange, pool, valueBudget, wait: wait)
    let stream = TaskStream(exchange, pool, registered) { [weak self] in self?.streams[ObjectIdentifier($0)] = nil }
    streams[ObjectIdentifier(stream)] = stream
    stream.read()
  }

  private func register(_ submission: TaskSubmission, _ exchange: HTTPExchange, _ wait: Duration?) {
    if let problem = submission.problem { return exchange.respond(problem) }
    do throws(PoolRefusal) {
      try pool.checkCapacity(tasks: submission.tasks.count, bytes: submission.bytes)
    } catch {
      return exchange.respond(Problem(error))
    }
    RegisteredTasks(exchange, pool, valueBudget, wait: wait).register(submission.tasks)
  }

  // MARK: GET /tasks, GET and DELETE /tasks/{id}

  func list(_ exchange: HTTPExchange) {
    do throws(Problem) {
      let states = try TaskQuery.state(exchange.request)
      let limit = try TaskQuery.limit(exchange.request)
      let records = states.map { pool.newest(limit, in: $0) } ?? pool.newest(limit)
      Self.respond(to: exchange, with: [pool.listing(of: records)[...]])
    } catch {
      exchange.respond(error)
    }
  }

  /// Responds with a task, after waiting up to `?wait=` seconds for it to end.
  func show(_ id: String, _ exchange: HTTPExchange) {
    do throws(Problem) {
      let wait = try TaskQuery.wait(exchange.request)
      let record = try find(id, exchange)
      let join = Join([record], for: wait ?? .zero, on: pool.loop) { [self] _ in respond(to: exchange, with: record) }
      exchange.onAbort { join.abandon() }
    } catch {
      exchange.respond(error)
    }
  }

  /// Responds with a task once the server has memory for it. The wait does not keep the task from being evicted, or
  /// slow clients could retain any number of values.
  private func respond(to exchange: HTTPExchange, with record: TaskRecord) {
    exchange.reserveResponse(bytes: record.waitingBytes) { [weak record, id = record.id, pool] problem in
      guard let record, problem == nil else { return exchange.respond(problem ?? .noTask(id.text, pool)) }
      Self.respond(to: exchange, with: record.json)
    }
  }

  /// Responds with JSON. Credentials in it are redacted first if the client may not see them.
  private static func respond(to exchange: HTTPExchange, with parts: [ArraySlice<UInt8>]) {
    guard exchange.needsRedaction else { return exchange.respond(json: parts) }
    let redact: @Sendable () -> JSONValue = { Redactor().document(JSONValue(trusted: ArraySlice(parts.joined()))) }
    // Passing `.max` as the size always moves the work off the event loop.
    BackgroundThread.offloadIfLarge(.max, on: exchange.loop, redact) { exchange.respond(json: [$0.bytes]) }
  }

  func cancel(_ id: String, _ exchange: HTTPExchange) {
    do throws(Problem) {
      let record = try find(id, exchange)
      try pool.cancel(record, for: exchange.caller, at: exchange.peer)
      // A canceled task's cleanup has a short timeout, so this wait ends well before `Limits.maxWait`.
      let join = Join([record], for: Limits.maxWait, on: pool.loop) { [self] _ in respond(to: exchange, with: record) }
      exchange.onAbort { join.abandon() }
    } catch {
      exchange.respond(error)
    }
  }

  private func find(_ id: String, _ exchange: HTTPExchange) throws(Problem) -> TaskRecord {
    guard let id = UUIDv7(id), let record = pool[id] else {
      var problem = Problem.noTask(id, pool)
      problem.instance = exchange.request.path
      throw problem
    }
    return record
  }
}

extension Problem {
  fileprivate static let needsCoordinatorForKey = Problem(
    status: 400, code: "bad_request", title: "Bad request",
    detail: "A node alone would run a repeated request again; send it to a coordinator (POST /batches), which applies "
      + "Idempotency-Key.")

  fileprivate static func tooManyStreams(_ limit: Int) -> Problem {
    Problem(
      status: 503, code: "too_many_streams", title: "Too many streams",
      detail: "\(limit) task streams are already open; send a JSON array, or retry later.", retryAfter: 1)
  }

  static func noTask(_ id: String, _ pool: TaskPool) -> Problem {
    // No valid ID is this long, so the error message need not echo more of the input.
    let id = String(id.prefix(64))
    var problem = Problem.notFound("/tasks/\(id)")
    problem.detail =
      "Task '\(id)' not found. Finished tasks are kept for \(Int(Limits.taskRetention.inSeconds)) seconds, "
      + "the newest \(Limits.maxRetainedTasks) at most, and no more than \(pool.maxRetainedBytes >> 20) MiB of values."
    return problem
  }
}
