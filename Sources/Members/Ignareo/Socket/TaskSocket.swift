internal import Clockwork
internal import HTTP
internal import JSON
internal import Loop
internal import Net

/// One client's WebSocket connection to a node. The socket handles the client's messages sequentially, and pushes the
/// result of each task that the client registered as soon as that task ends.
///
/// If the client reads too slowly, the connection stops reading from it, so no new tasks arrive. Tasks that end in the
/// meantime are buffered here, and remain available even after the node's `TaskPool` has evicted them. Tasks keep
/// running if the socket closes.
///
/// Guarded by: the pool's event loop.
final class TaskSocket: WebSocketDelegate, ValueHolder, @unchecked Sendable {
  private let socket: WebSocketConnection
  /// The node-wide state that all task sockets share.
  private let endpoint: SocketEndpoint
  /// The authenticated client, if any.
  private let caller: Caller?
  private var pool: TaskPool { endpoint.pool }
  private lazy var whenEnded: (TaskRecord) -> Void = { [weak self] in self?.taskDidEnd($0) }

  /// The number of unfinished tasks that were registered over this socket.
  private var unfinishedCount = 0
  /// Finished tasks whose results have not been sent yet, oldest first.
  private var unsentResults = FIFO<TaskRecord>()
  /// The total size of the results in `unsentResults`, in bytes.
  private var heldBytes = 0
  /// The value of `heldBytes` that was last counted toward the node-wide limit on buffered results.
  private(set) var waitingBytes = 0
  /// Whether a message is being handled. Results are buffered meanwhile, so that they follow the response.
  private var isHandlingMessage = false
  /// Whether a list of tasks is being parsed, which may take several loop iterations. The next message waits.
  private var isParsingTasks = false
  /// Whether the socket closes once all responses and results have been sent.
  private var shouldClose = false

  init(_ socket: WebSocketConnection, _ endpoint: SocketEndpoint, caller: Caller?) {
    self.socket = socket
    self.endpoint = endpoint
    self.caller = caller
  }

  /// Reports a change in `heldBytes` to the node-wide limit on buffered results, which may drop a slow client.
  private func updateWaitingBytes() {
    let before = waitingBytes
    waitingBytes = heldBytes
    if before != heldBytes { endpoint.resultBacklog.changed(self, from: before) }
  }

  // MARK: Receiving messages

  func socket(_ socket: WebSocketConnection, received message: WebSocketMessage) {
    whileHandlingMessage {
      switch message {
      case .binary: refuse(.binaryMessage)
      case .text(let bytes): handleMessage(bytes)
      }
    }
  }

  /// Runs `body` with results held back, and sends them afterward. Calls can be nested.
  private func whileHandlingMessage(_ body: () -> Void) {
    if isHandlingMessage { return body() }
    isHandlingMessage = true
    body()
    isHandlingMessage = false
    sendResults()
  }

  private func handleMessage(_ bytes: [UInt8]) {
    let message: JSONValue
    do throws(JSONError) { message = try JSONValue.parse(bytes) } catch {
      return refuse(.notJSON(error, bytes))
    }
    do throws(Problem) {
      switch try SocketMessage(message) {
      case .register(let tasks): register(tasks, message)
      case .cancel(let id): try cancel(id)
      }
    } catch {
      refuse(error, message)
    }
  }

  private func refuse(_ problem: Problem, _ message: JSONValue = .null) {
    let id = SocketMessage.submittedID(in: message, at: problem.errors.first?.pointer ?? "")
    socket.send(text: SocketResponse.refused(problem, submittedID: id))
  }

  // MARK: Registering

  /// Registers one task or a list. Capacity is checked first, to avoid parsing tasks that would be rejected anyway.
  private func register(_ tasks: JSONValue, _ message: JSONValue) {
    do throws(PoolRefusal) { try pool.checkCapacity(tasks: 1, bytes: 0) } catch {
      return refuse(Problem(error).prefixingPointers("/register"), message)
    }
    guard tasks.kind == .array else {
      var submission = TaskSubmission(pool.directTaskRules)
      submission.add(tasks, at: nil)
      return accept(.success(submission), message, asList: false)
    }
    isParsingTasks = true
    socket.pause()
    let reader = SubmissionBodyReader(Array(tasks.bytes), pool, isClientConnected: { [socket] in socket.isOpen }) {
      [self] result in
      whileHandlingMessage {
        isParsingTasks = false
        accept(result, message, asList: true)
      }
      socket.resume()
    }
    reader.read()
  }

  /// Registers the parsed tasks and responds with their IDs, or rejects them all. `asList` is whether the client sent a
  /// list rather than a single task.
  private func accept(_ result: Result<TaskSubmission, Problem>, _ message: JSONValue, asList: Bool) {
    do throws(Problem) {
      let submission = try result.get()
      if let problem = submission.problem { throw problem }
      do throws(PoolRefusal) {
        try pool.checkCapacity(tasks: submission.tasks.count, bytes: submission.bytes)
      } catch {
        throw Problem(error)
      }
      // No task ends within this loop iteration, so setting `whenEnded` after the registration cannot miss a result.
      let records = pool.register(submission.tasks, by: caller?.name)
      for record in records { record.whenEnded = whenEnded }
      unfinishedCount += records.count
      socket.send(text: SocketResponse.registered(records, asList: asList))
    } catch {
      refuse(error.prefixingPointers("/register"), message)
    }
  }

  // MARK: Cancelling

  private func cancel(_ id: String) throws(Problem) {
    guard let uuid = UUIDv7(id), let record = pool[uuid] else {
      var problem = Problem.noTask(id, pool)
      if UUIDv7(id) == nil { problem.detail += " cancel takes the id that registered has, not the submitter's own." }
      throw problem.prefixingPointers("/cancel")
    }
    do { try pool.cancel(record, for: caller, at: socket.peer) } catch { throw error.prefixingPointers("/cancel") }
    socket.send(text: SocketResponse.cancelled(record))
  }

  // MARK: Sending results

  private func taskDidEnd(_ record: TaskRecord) {
    unfinishedCount -= 1
    guard socket.isOpen else { return }
    unsentResults.append(record)
    heldBytes += record.waitingBytes
    sendResults()
  }

  /// Sends buffered results for as long as the client keeps up.
  private func sendResults() {
    while !isHandlingMessage, socket.isOpen, !socket.isCongested, let record = unsentResults.popFirst() {
      heldBytes -= record.waitingBytes
      socket.send(textIn: SocketResponse.result(record))
    }
    updateWaitingBytes()
    closeIfDrained()
  }

  func socketDrained(_ socket: WebSocketConnection) { sendResults() }

  // MARK: Ending

  func socketShouldClose(_ socket: WebSocketConnection) { closeGracefully() }

  /// Closes the socket as soon as all responses and results have been sent.
  func closeGracefully() {
    shouldClose = true
    closeIfDrained()
  }

  private func closeIfDrained() {
    guard shouldClose, !isHandlingMessage, !isParsingTasks, unfinishedCount == 0, unsentResults.isEmpty else { return }
    socket.close(.goingAway, reason: "this node is draining")
  }

  /// Closes the socket and drops its buffered results, because the client reads too slowly and the node-wide limit on
  /// buffered results is exceeded.
  func dropSlowClient() {
    pool.log.warning(
      "socket_too_slow",
      ["peer": "\(socket.peer)", "waiting": "\(unsentResults.count)", "waiting_bytes": "\(waitingBytes)"])
    socket.close(
      .policyViolation, reason: "\(unsentResults.count) unread results exceed the buffer; use GET /tasks/{id}")
    dropWaiting()
  }

  func socket(_ socket: WebSocketConnection, endedWith code: WebSocketCloseCode, reason: String) {
    pool.log.info(
      "socket_ended",
      [
        "peer": "\(socket.peer)", "code": "\(code)", "reason": reason, "unended": "\(unfinishedCount)",
        "unsent": "\(unsentResults.count)",
      ])
    dropWaiting()
    endpoint.forget(self)
  }

  private func dropWaiting() {
    unsentResults = FIFO()
    heldBytes = 0
    updateWaitingBytes()
  }
}

extension Problem {
  /// Returns a copy of the problem whose JSON Pointers are prefixed with `part`, a pointer into the message.
  fileprivate func prefixingPointers(_ part: String) -> Problem {
    var problem = self
    if problem.errors.isEmpty { problem.errors = [ErrorDetail(pointer: "", detail: detail)] }
    for index in problem.errors.indices { problem.errors[index].pointer = part + (problem.errors[index].pointer ?? "") }
    return problem
  }

  fileprivate static let binaryMessage = Problem(
    status: 415, code: "unsupported_media_type", title: "Unsupported media type",
    detail: "Send JSON in a text message, not a binary one.")

  fileprivate static func notJSON(_ error: JSONError, _ bytes: [UInt8]) -> Problem {
    let position = error.position(in: bytes)
    return Problem(
      status: 400, code: "invalid_json", title: "The message is not valid JSON",
      detail: "\(error.message), at \(position)",
      errors: [ErrorDetail(line: position.line, detail: "\(error.message), at \(position)")])
  }
}
