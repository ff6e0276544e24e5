import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net

/// The thread that parses large NDJSON chunks. Nil if it could not be started; the event loop then parses all lines.
private let lineReader = try? BackgroundThread("task-lines")

/// Receives the content of a request body from a `TaskReading`, and accepts or rejects the request. The content is
/// either tasks or items for a pool (a named collection of inputs for tasks).
///
/// Guarded by: the loop's thread.
protocol TaskTaker: AnyObject, SendableMetatype {
  associatedtype Draft: LineDraft

  var draft: Draft { get }
  /// The reason that the request must be rejected, such as a full journal, or nil if reading can continue.
  var obstacle: Problem? { get }
  /// Advice for the client, appended to the error message when the body is too large.
  var smallerForm: String { get }
  /// Called after each chunk. An implementation that cannot keep up pauses `reading` here.
  func taken(from reading: TaskReading<Self>)
  /// The kind of request, which determines the fields that a JSON body may have.
  var purpose: SubmissionDocument.Purpose { get }
  /// Applies the fields of a JSON body other than its tasks.
  func open(_ document: SubmissionDocument) throws(Problem)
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
  var reader: LineReading<Value>.Reader { get }
  /// Whether the maximum number of errors has been collected, so reading further is pointless.
  var isHopeless: Bool { get }
  /// The error response, or nil if the body is valid.
  var problem: Problem? { get }

  /// The size of the defaults that are written with every value, in addition to its own bytes.
  var bytesBesideEach: Int { get }

  /// Adds a value that `reader` has parsed.
  func add(_ value: Value, line: Int)
  /// - Parameter place: the value's location in the JSON body.
  func add(_ value: JSONValue, at place: JSONPointer)
  func add(_ error: TaskSpecError, line: Int?)
}

extension LineDraft {
  var bytesBesideEach: Int { 0 }

  func add(_ read: Result<Value, TaskSpecError>, line: Int) {
    switch read {
    case .success(let value): add(value, line: line)
    case .failure(let error): add(error, line: line)
    }
  }
}

/// Reads a request body of tasks or items, and passes them to a `TaskTaker`. NDJSON is parsed as it arrives. A JSON
/// document or an uploaded file is buffered first. Expensive parsing runs off the event loop.
///
/// Guarded by: the loop's thread. The HTTP exchange's body handler retains this object, which retains `taker`.
final class TaskReading<Taker: TaskTaker>: @unchecked Sendable {
  private let loop: EventLoop
  private let exchange: HTTPExchange
  private let body: DecodedBody
  private let form: SubmissionOptions.Form
  private let taker: Taker
  /// The request's hash for idempotency checks. Nil if the request has no idempotency key.
  private var digest: BodyDigest?
  private(set) var isOver = false
  /// Whether reading is paused because tasks arrive faster than they can be written.
  private var isPaused = false
  /// For a JSON document, the slice to validate once reading resumes.
  private var held: Slice?
  /// Whether a chunk is being parsed or converted off the event loop.
  private var isReading = false
  /// NDJSON body events that wait while a chunk is being parsed or reading is paused.
  private var unread = FIFO<HTTPExchange.BodyEvent>()
  private lazy var lines = Lines(digest)
  private var file: FileTasks?

  init(_ exchange: HTTPExchange, _ options: SubmissionOptions, for taker: Taker) {
    (self.exchange, form, self.taker) = (exchange, options.form, taker)
    (loop, body) = (exchange.loop, DecodedBody(exchange, options.coding))
    if options.idempotencyKey != nil { digest = options.digest }
  }

  func start() {
    switch form {
    case .lines: readLines()
    case .document: collect { self.read(document: $0) }
    case .file(let name): collect { self.read(file: $0, named: name) }
    }
  }

  private func collect(_ then: @escaping ([UInt8]) -> Void) {
    body.collect(upTo: CoordinatorLimits.jsonBodyBytes) { [self] result in
      switch result {
      case .success(let body): then(body)
      case .failure(let error): refuse(problem(error))
      }
    }
  }

  func pause() { isPaused = true }

  func resume() {
    guard !isOver else { return }
    isPaused = false
    if form == .lines { return readOn() }
    if file != nil { return loop.execute { self.convertNext() } }
    if let next = held.take() { later(next) }
  }

  private func problem(_ error: HTTPError) -> Problem {
    guard error.status == 413 else { return Problem(error) }
    return Problem(
      status: 413, code: "too_large", title: "The body is too large",
      detail:
        "A JSON body or a file has at most \(CoordinatorLimits.jsonBodyBytes) bytes (64 MiB); \(taker.smallerForm)")
  }

  private func refuse(_ problem: Problem) {
    isOver = true
    taker.refuse(problem)
  }

  private func accept() {
    if let problem = taker.draft.problem { return refuse(problem) }
    isOver = true
    taker.accept((form == .lines ? lines.digest : digest) ?? BodyDigest())
  }

  // MARK: Lines

  private typealias Lines = LineReading<Taker.Draft.Value>

  private func readLines() {
    body.read { [self] event in
      // A rejected client may keep sending until it receives the response.
      guard !isOver else { return }
      // A failure ends the request immediately, ahead of any pending events.
      if case .failed = event { return take(event) }
      unread.append(event)
      readOn()
    }
  }

  private func readOn() {
    while !isReading, !isPaused, !isOver, let event = unread.popFirst() { take(event) }
    if isOver { return }
    if isReading || isPaused { body.pause() } else { body.resume() }
  }

  private func take(_ event: HTTPExchange.BodyEvent) {
    guard !isOver else { return }
    switch event {
    case .chunk(let bytes): take(bytes)
    case .end:
      let isWhole = lines.finish(taker.draft.reader)
      if add(isWhole: isWhole) { accept() }
    case .failed(let error): refuse(Problem(error))
    }
  }

  /// Parses a chunk. A large chunk is parsed on another thread, so that a big submission leaves the event loop time to
  /// dispatch tasks and receive results.
  private func take(_ bytes: [UInt8]) {
    let read = taker.draft.reader
    guard lines.isLong(with: bytes), let lineReader else {
      return took(isWhole: lines.take(bytes, read))
    }
    isReading = true
    let before = lines
    lines = Lines(nil)
    lineReader.run(on: loop) {
      var lines = before
      let isWhole = lines.take(bytes, read)
      return (lines, isWhole)
    } then: { [self] read in
      (lines, isReading) = (read.0, false)
      if !isOver { took(isWhole: read.1) }
      readOn()
    }
  }

  private func took(isWhole: Bool) {
    guard add(isWhole: isWhole) else { return }
    if let problem = taker.obstacle ?? (taker.draft.isHopeless ? taker.draft.problem : nil) {
      refuse(problem)
    } else {
      taker.taken(from: self)
    }
  }

  /// Adds the parsed lines to the draft. Rejects the request if a line was too long.
  ///
  /// - Returns: whether reading can continue.
  private func add(isWhole: Bool) -> Bool {
    let draft = taker.draft
    for (line, read) in lines.takeFound() { draft.add(read, line: line) }
    if !isWhole, let problem = draft.problem { refuse(problem) }
    return isWhole
  }

  // MARK: A file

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
      (digest, file, lines) = ($0, FileTasks(bytes, named: name), Lines(nil))
      convertNext()
    }
  }

  /// Converts the file one piece at a time, off the event loop, so that the journal's backpressure limits the memory
  /// used for tasks.
  private func convertNext() {
    guard let file, !isOver, !isPaused, !isReading else { return }
    // The file counts against the server's memory budget only while its connection is open.
    guard exchange.isOpen else { return refuse(.badRequest("The client disconnected.")) }
    isReading = true
    let read = taker.draft.reader
    file.next(on: loop) { [self] piece in
      switch piece {
      case .failure(let problem): refuse(problem)
      case .success(.end): take(.end)
      case .success(.document(let json)):
        (self.file, isReading) = (nil, false)
        self.read(document: json, isHashed: true)
      case .success(.lines(let bytes)):
        let parse: @Sendable () -> (Lines, Bool) = { [lines] in
          var lines = lines
          let isWhole = lines.take(bytes, read)
          return (lines, isWhole)
        }
        BackgroundThread.offloadIfLarge(bytes.count, on: loop, parse) { [self] parsed in
          (lines, isReading) = (parsed.0, false)
          took(isWhole: parsed.1)
          loop.execute { self.convertNext() }
        }
      }
    }
  }

  // MARK: A document

  /// - Parameter isHashed: whether `digest` already covers the request body, because this document was converted from
  ///   an uploaded file.
  private func read(document body: [UInt8], isHashed: Bool = false) {
    let (purpose, digest) = (taker.purpose, digest)
    let parse: @Sendable () -> Parsed = {
      var digest = digest
      if !isHashed { digest?.update(body[...]) }
      do throws(Problem) { return (.success(try SubmissionDocument(body, for: purpose)), digest) } catch {
        return (.failure(error), digest)
      }
    }
    BackgroundThread.offloadIfLarge(body.count, on: loop, parse) { [self] in take($0) }
  }

  private typealias Parsed = (document: Result<SubmissionDocument, Problem>, digest: BodyDigest?)

  private func take(_ parsed: Parsed) {
    digest = parsed.digest
    do throws(Problem) {
      let document = try parsed.document.get()
      try taker.open(document)
      check(Slice(tasks: document.tasks, place: document.isBare ? [] : ["tasks"], start: 0, reading: self))
    } catch {
      refuse(error)
    }
  }

  /// Validates one slice of a document's tasks. Working in slices lets the event loop serve other requests in between.
  private func check(_ slice: Slice) {
    var (end, sum) = (slice.start, 0)
    // The defaults are written with every task, so they count toward each task's size.
    let shared = taker.draft.bytesBesideEach
    while end < slice.tasks.count, end - slice.start < CoordinatorLimits.tasksPerTurn,
      sum < CoordinatorLimits.taskBytesPerTurn
    {
      taker.draft.add(slice.tasks[end], at: JSONPointer(tokens: slice.place + [String(end)]))
      sum += slice.tasks[end].bytes.count + shared
      end += 1
    }
    if let problem = taker.obstacle { return refuse(problem) }
    if end == slice.tasks.count || taker.draft.isHopeless { return accept() }
    var next = slice
    next.start = end
    taker.taken(from: self)
    if isPaused { held = next } else { later(next) }
  }

  private func later(_ slice: Slice) { loop.execute { slice.reading.check(slice) } }

  /// The tasks of a document, and the index at which validation continues.
  ///
  /// Guarded by: the loop's thread.
  private struct Slice: @unchecked Sendable {
    let tasks: [JSONValue]
    /// The JSON pointer tokens of the tasks array within the document.
    let place: [String]
    var start: Int
    let reading: TaskReading
  }
}
