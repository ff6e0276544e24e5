import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net

/// The thread that parses large NDJSON chunks. Nil if it could not be started; the event loop then parses all lines.
private let parserThread = try? BackgroundThread("task-lines")

/// Receives the content of a request body from a `SubmissionReader`, and accepts or rejects the request. The content is
/// either tasks or items for a pool (a named collection of inputs for tasks).
///
/// Guarded by: the loop's thread.
protocol SubmissionReceiver: AnyObject, SendableMetatype {
  associatedtype Draft: LineDraft

  var draft: Draft { get }
  /// The reason that the request must be rejected, such as a full journal, or nil if reading can continue.
  var rejection: Problem? { get }
  /// Advice for the client, appended to the error message when the body is too large.
  var tooLargeHint: String { get }
  /// Called after each chunk. An implementation that cannot keep up pauses `reader` here.
  func applyBackpressure(to reader: SubmissionReader<Self>)
  /// Applies the fields of a JSON body other than its tasks.
  func applySettings(_ document: SubmissionDocument) throws(Problem)
  /// Called when the entire body has been read and is valid.
  func accept(_ digest: BodyDigest)
  func refuse(_ problem: Problem)
}

/// Collects the values (tasks or items) of a request body one by one, along with their validation errors.
///
/// Guarded by: the loop's thread.
protocol LineDraft: AnyObject, SendableMetatype {
  associatedtype Value: Sendable

  /// Parses one NDJSON line. It may be called on any thread.
  var reader: LineParser<Value>.Reader { get }
  /// Whether reading further is pointless, as when a value is too large or the list of errors is full.
  var shouldStop: Bool { get }
  /// The error response, or nil if the body is valid.
  var problem: Problem? { get }

  /// The size of the defaults that are written with every value, in addition to its own bytes.
  var sharedBytesPerValue: Int { get }

  /// Adds a value that `reader` has parsed.
  func add(_ value: Value, line: Int)
  /// - Parameter pointer: the value's location in the JSON body.
  func add(_ value: JSONValue, at pointer: JSONPointer)
  func add(_ error: TaskSpecError, line: Int?)
}

extension LineDraft {
  var sharedBytesPerValue: Int { 0 }

  func add(_ result: Result<Value, TaskSpecError>, line: Int) {
    switch result {
    case .success(let value): add(value, line: line)
    case .failure(let error): add(error, line: line)
    }
  }

  /// Adds as many values of a JSON document as one turn of the event loop allows, and returns the index after them.
  ///
  /// - Parameter path: the JSON pointer tokens of the values' array within the document.
  func addSlice(of values: [JSONValue], from start: Int, at path: [String]) -> Int {
    var end = start
    var byteCount = 0
    // The defaults are written with every task, so they count toward each task's size.
    let defaultsBytes = sharedBytesPerValue
    while end < values.count, end - start < CoordinatorLimits.tasksPerTurn,
      byteCount < CoordinatorLimits.taskBytesPerTurn, !shouldStop
    {
      add(values[end], at: JSONPointer(tokens: path + [String(end)]))
      byteCount += values[end].bytes.count + defaultsBytes
      end += 1
    }
    return end
  }
}

/// Reads a request body of tasks or items, and passes them to a `SubmissionReceiver`. NDJSON is parsed as it arrives. A
/// JSON document or an uploaded file is buffered first. Expensive parsing runs off the event loop.
///
/// Guarded by: the loop's thread. The HTTP exchange's body handler retains this object, which retains `receiver`.
final class SubmissionReader<Receiver: SubmissionReceiver>: @unchecked Sendable {
  private let loop: EventLoop
  private let exchange: HTTPExchange
  private let body: DecodedBody
  private let head: SubmissionHead
  private let receiver: Receiver
  /// The request's hash for idempotency checks. Nil if the request has no idempotency key.
  private var digest: BodyDigest?
  /// Whether the request was accepted or rejected.
  private(set) var isFinished = false
  /// Whether reading is paused because tasks arrive faster than they can be written.
  private var isPaused = false
  /// For a JSON document, the slice to validate once reading resumes.
  private var pendingSlice: Slice?
  /// Whether a chunk is being parsed or converted off the event loop.
  private var isParsing = false
  /// NDJSON body events that wait while a chunk is being parsed or reading is paused.
  private var pendingEvents = FIFO<HTTPExchange.BodyEvent>()
  /// The NDJSON parser. For an NDJSON body, it also computes the digest.
  private lazy var lines = Lines(digest)
  /// Converts an uploaded file, such as a table or a URL list, to tasks. Nil for other kinds of body.
  private var file: FileTasks?

  init(_ exchange: HTTPExchange, _ head: SubmissionHead, for receiver: Receiver) {
    self.exchange = exchange
    self.head = head
    self.receiver = receiver
    loop = exchange.loop
    body = DecodedBody(exchange, head.coding)
    if head.idempotencyKey != nil { digest = head.digest }
  }

  func start() {
    switch head.format {
    case .lines: readLines()
    case .document: collect { self.read(document: $0) }
    case .file(let name): collect { self.read(file: $0, named: name) }
    }
  }

  private func collect(_ then: @escaping ([UInt8]) -> Void) {
    body.collect(upTo: CoordinatorLimits.maxJSONBodyBytes) { [self] result in
      switch result {
      case .success(let body): then(body)
      case .failure(let error): refuse(problem(error))
      }
    }
  }

  func pause() { isPaused = true }

  /// Continues reading after `pause`, in the way that the body's format requires.
  func resume() {
    guard !isFinished else { return }
    isPaused = false
    if head.format == .lines { return processPendingEvents() }
    if file != nil { return loop.execute { self.convertNext() } }
    if let next = pendingSlice.take() { scheduleCheck(next) }
  }

  private func problem(_ error: HTTPError) -> Problem {
    guard error.status == 413 else { return Problem(error) }
    return Problem(
      status: 413, code: "too_large", title: "The body is too large",
      detail:
        "A JSON body or a file has at most \(CoordinatorLimits.maxJSONBodyBytes) bytes (64 MiB); "
        + receiver.tooLargeHint
    )
  }

  private func refuse(_ problem: Problem) {
    isFinished = true
    receiver.refuse(problem)
  }

  private func accept() {
    if let problem = receiver.draft.problem { return refuse(problem) }
    isFinished = true
    receiver.accept((head.format == .lines ? lines.digest : digest) ?? BodyDigest())
  }

  // MARK: Lines

  private typealias Lines = LineParser<Receiver.Draft.Value>

  private func readLines() {
    body.read { [self] event in
      // A rejected client may keep sending until it receives the response.
      guard !isFinished else { return }
      // A failure ends the request immediately, ahead of any pending events.
      if case .failed = event { return handle(event) }
      pendingEvents.append(event)
      processPendingEvents()
    }
  }

  /// Handles queued NDJSON events in order, and stops reading the body while they cannot be handled.
  private func processPendingEvents() {
    while !isParsing, !isPaused, !isFinished {
      if lines.hasInput {
        parseStep { [self] in processPendingEvents() }
      } else if let event = pendingEvents.popFirst() {
        handle(event)
      } else {
        break
      }
    }
    if isFinished { return }
    if isParsing || isPaused { body.pause() } else { body.resume() }
  }

  private func handle(_ event: HTTPExchange.BodyEvent) {
    guard !isFinished else { return }
    switch event {
    case .chunk(let bytes): lines.receive(bytes)
    case .end:
      lines.finish { receiver.draft.reader($0) }
      addParsedLines()
      accept()
    case .failed(let error): refuse(Problem(error))
    }
  }

  /// Parses the next lines. An expensive step runs on another thread, so that a big submission leaves the event loop
  /// time to dispatch tasks and receive results.
  ///
  /// - Parameter resume: called afterward if the step runs on that thread.
  private func parseStep(resume: @escaping () -> Void) {
    let parseLine = receiver.draft.reader
    let sharedBytes = receiver.draft.sharedBytesPerValue
    guard lines.isExpensive, let parserThread else {
      lines.step(adding: sharedBytes, parseLine)
      return didParseStep()
    }
    isParsing = true
    // Move the parser to the other thread and leave an empty one here, so that its buffers are not copied.
    let movedParser = lines
    lines = Lines(nil)
    parserThread.run(on: loop) {
      var lines = movedParser
      lines.step(adding: sharedBytes, parseLine)
      return lines
    } then: { [self] parsed in
      lines = parsed
      isParsing = false
      if !isFinished { didParseStep() }
      resume()
    }
  }

  /// Adds the parsed lines to the draft, and then rejects the request or lets the receiver apply backpressure.
  private func didParseStep() {
    addParsedLines()
    if let problem = (receiver.draft.shouldStop ? receiver.draft.problem : nil) ?? receiver.rejection {
      refuse(problem)
    } else {
      receiver.applyBackpressure(to: self)
    }
  }

  private func addParsedLines() {
    let draft = receiver.draft
    for (line, result) in lines.takeParsedLines() { draft.add(result, line: line) }
  }

  // MARK: A file

  /// Charges an uploaded file to the server's memory budget, hashes it, and starts converting it to tasks.
  private func read(file bytes: [UInt8], named name: String) {
    do throws(HTTPError) { try exchange.setBufferedBytes(FileTasks.heldBytes(for: bytes)) } catch {
      return refuse(Problem(error))
    }
    let hash: @Sendable () -> BodyDigest? = { [digest] in
      var digest = digest
      digest?.update(bytes[...])
      return digest
    }
    BackgroundThread.offloadIfLarge(bytes.count, on: loop, hash) { [self] in
      digest = $0
      file = FileTasks(bytes, named: name)
      lines = Lines(nil)
      convertNext()
    }
  }

  /// Converts the file one piece at a time, off the event loop, so that the journal's backpressure limits the memory
  /// used for tasks.
  private func convertNext() {
    guard let file, !isFinished, !isPaused, !isParsing else { return }
    // The file counts against the server's memory budget only while its connection is open.
    guard exchange.isOpen else { return refuse(.badRequest("The client disconnected.")) }
    guard !lines.hasInput else {
      parseStep { [self] in convertNext() }
      if !isParsing { loop.execute { self.convertNext() } }
      return
    }
    isParsing = true
    file.next(on: loop) { [self] piece in
      isParsing = false
      switch piece {
      case .failure(let problem): refuse(problem)
      case .success(.end): handle(.end)
      case .success(.document(let json)):
        self.file = nil
        self.read(document: json, isHashed: true)
      case .success(.lines(let bytes)):
        lines.receive(bytes)
        loop.execute { self.convertNext() }
      }
    }
  }

  // MARK: A document

  /// Parses a complete JSON body, off the event loop if it is large.
  ///
  /// - Parameter isHashed: whether `digest` already covers the request body, because this document was converted from
  ///   an uploaded file.
  private func read(document body: [UInt8], isHashed: Bool = false) {
    let parse: @Sendable () -> Parsed = { [digest, request = head.request, options = head.options] in
      var digest = digest
      if !isHashed { digest?.update(body[...]) }
      do throws(Problem) { return (.success(try SubmissionDocument(body, of: request, over: options)), digest) } catch {
        return (.failure(error), digest)
      }
    }
    BackgroundThread.offloadIfLarge(body.count, on: loop, parse) { [self] in handleDocument($0) }
  }

  private typealias Parsed = (document: Result<SubmissionDocument, Problem>, digest: BodyDigest?)

  private func handleDocument(_ parsed: Parsed) {
    digest = parsed.digest
    do throws(Problem) {
      let document = try parsed.document.get()
      try receiver.applySettings(document)
      check(Slice(tasks: document.tasks, path: document.isBareArray ? [] : ["tasks"], start: 0, reader: self))
    } catch {
      refuse(error)
    }
  }

  /// Validates one slice of a document's tasks. Working in slices lets the event loop serve other requests in between.
  private func check(_ slice: Slice) {
    let end = receiver.draft.addSlice(of: slice.tasks, from: slice.start, at: slice.path)
    if let problem = receiver.rejection { return refuse(problem) }
    if end == slice.tasks.count || receiver.draft.shouldStop { return accept() }
    var next = slice
    next.start = end
    receiver.applyBackpressure(to: self)
    if isPaused { pendingSlice = next } else { scheduleCheck(next) }
  }

  private func scheduleCheck(_ slice: Slice) { loop.execute { slice.reader.check(slice) } }

  /// The tasks of a document, and the index at which validation continues.
  ///
  /// Guarded by: the loop's thread.
  private struct Slice: @unchecked Sendable {
    let tasks: [JSONValue]
    /// The JSON pointer tokens of the tasks array within the document.
    let path: [String]
    var start: Int
    let reader: SubmissionReader
  }
}
