import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net

/// Nil where no thread is to be had: then the loop reads all lines.
private let lineReader = try? BackgroundThread("task-lines")

/// What becomes of a body's tasks, or of other values that come a line each.
///
/// Guarded by: the loop's thread.
protocol TaskTaker: AnyObject, SendableMetatype {
  associatedtype Draft: LineDraft

  var draft: Draft { get }
  /// Why nothing more can be taken; nil while all is well.
  var obstacle: Problem? { get }
  /// What to do with a document that is too large.
  var smallerForm: String { get }
  /// Bytes were taken: here a taker that cannot follow holds the sender up.
  func taken(from reading: TaskReading<Self>)
  /// What a document is for.
  var purpose: SubmissionDocument.Purpose { get }
  /// Takes what a document says beside its tasks.
  func open(_ document: SubmissionDocument) throws(Problem)
  /// All of it was read and has no fault.
  func accept(_ digest: BodyDigest)
  func refuse(_ problem: Problem)
}

/// Values that are being read, one by one: the faults are gathered.
///
/// Guarded by: the loop's thread.
protocol LineDraft: AnyObject, SendableMetatype {
  associatedtype Value: Sendable

  /// Reads one line, on any thread.
  var reader: LineReading<Value>.Reader { get }
  /// Whether no further fault would be told.
  var isHopeless: Bool { get }
  /// Nil for a body without a fault.
  var problem: Problem? { get }

  /// What each value is written with besides itself.
  var bytesBesideEach: Int { get }

  /// Adds what `reader` has made of a line.
  func add(_ value: Value, line: Int)
  /// - Parameter place: where it stands in the document.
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

/// A body of tasks as it arrives: lines, each a task, or a JSON document that is read as a whole.
///
/// What takes long is read beside the loop.
///
/// Guarded by: the loop's thread. The exchange's handler keeps it alive, and it the taker.
final class TaskReading<Taker: TaskTaker>: @unchecked Sendable {
  private let loop: EventLoop
  private let exchange: HTTPExchange
  private let body: DecodedBody
  private let form: SubmissionOptions.Form
  private let taker: Taker
  private var digest: BodyDigest?
  private(set) var isOver = false
  /// Whether the tasks cannot be written as fast as they come.
  private var isPaused = false
  /// Of a document: what is checked next, once it may.
  private var held: Slice?
  /// Of lines: whether a piece is read beside the loop, and what has come meanwhile.
  private var isReading = false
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
      // Who is refused may send on until he is told so.
      guard !isOver else { return }
      // That ends all, also what waits.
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

  /// Many tasks at once leave the loop no time for what they are submitted to: nodes and their results.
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

  /// Adds what was read.
  ///
  /// - Returns: whether to go on.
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

  /// Converts one piece at a time, off the loop, so that the journal's backpressure bounds the memory for tasks.
  private func convertNext() {
    guard let file, !isOver, !isPaused, !isReading else { return }
    // The server's budget covers the file only while its connection lasts.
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

  /// - Parameter isHashed: `digest` already covers the request body, from which this document was converted.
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

  /// A large document is checked in slices, so that the loop serves others in between.
  private func check(_ slice: Slice) {
    var (end, sum) = (slice.start, 0)
    // Each task is written with all that the defaults give it.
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

  /// Guarded by: handed from one turn of the loop to a later one.
  private struct Slice: @unchecked Sendable {
    let tasks: [JSONValue]
    let place: [String]
    var start: Int
    let reading: TaskReading
  }
}
