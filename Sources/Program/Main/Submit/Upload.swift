import Clockwork
import Fetch
import HTTP
import JSON
import Job
import Loop
import Messages
import Net
import Tables

/// Sends a file of tasks or items: a document in one piece, lines as they are read.
///
/// Guarded by: the loop's thread, on which the command runs.
final class Upload: @unchecked Sendable {
  private let client: ClusterClient
  private let input: InputFile
  private let order: TaskMaker.Order
  private let name: String?
  private let defaultName: JobName?
  /// The user's; without one the upload makes its own, so that it can be resent.
  private let idempotencyKey: String?
  /// The field by which the results are to be counted.
  private let sums: String?
  private let target: UploadTarget
  private let secrets: Secrets
  private let preflight: Preflight?
  private let view: any NoticeView
  private var inputFailure: Failure?
  private var checksFirstTask = true
  private var downloadNames = DownloadNames()
  /// Whether a request was attempted.
  private(set) var hasSent = false

  /// What the coordinator says of the batch or the pool, and whether this call made it; else an earlier one under the
  /// same key had.
  typealias Answer = (answer: JSONValue, isNew: Bool)

  init(
    _ client: ClusterClient, _ input: InputFile, _ order: TaskMaker.Order = TaskMaker.Order(), name: String? = nil,
    defaultName: JobName? = nil, idempotencyKey: String?, sums: String? = nil, secrets: Secrets = Secrets(),
    preflight: Preflight? = nil,
    to target: UploadTarget = .batches(isOpen: false), view: any NoticeView = NoticePrinter()
  ) {
    (self.client, self.input, self.order, self.view) = (client, input, order, view)
    (self.name, self.defaultName, self.idempotencyKey, self.sums) = (name, defaultName, idempotencyKey, sums)
    (self.secrets, self.preflight, self.target) = (secrets, preflight, target)
  }

  func send() async throws(Failure) -> Answer {
    let file = SubmissionFile(input)
    let tasks = try await MadeTasks(file, order, named: input.name, preflight, on: client.loop)
    try preflight?.checkBodyFiles(against: tasks)
    if let tasks {
      if let note = tasks.note { view.inform("\(Table.printable(input.name)): \(note)") }
      return try await send(tasks)
    }
    if target.takesLinesAlone || target.mayBeEmpty && Submission.isEmpty(file.text) { return try await sendLines(file) }
    switch try Submission.form(of: file.name, head: file.text) {
    case .document: return try await sendDocument(file)
    case .lines: return try await sendLines(file)
    }
  }

  /// Sends tasks that were made and checked before.
  func send(_ lines: LineFile, checksFirstTask: Bool) async throws(Failure) -> Answer {
    self.checksFirstTask = checksFirstTask
    return try await send(RepeatablePieces(lines), isGzip: false)
  }

  private func send(_ tasks: MadeTasks) async throws(Failure) -> Answer {
    if !target.takesLinesAlone, let document = try await tasks.document() {
      let body = try Submission.body(of: input.name, document: document, name: name)
      return try await send(savesFiles ? markingSharedNames(inDocument: body) : body, isGzip: false)
    }
    return try await sendPieces(isGzip: false) { () async throws(Failure) in
      let piece = try await tasks.next()
      if piece == nil, !self.target.takesLinesAlone, !self.target.mayBeEmpty { try tasks.checkCount() }
      guard let piece, self.savesFiles else { return piece }
      return try await self.markingSharedNames(in: piece)
    }
  }

  private var savesFiles: Bool { order.overrides?["args"]?["save"] != nil }

  /// Earlier pieces are sent already, so a download in one of them keeps its plain name.
  private func markingSharedNames(in piece: [UInt8]) async throws(Failure) -> [UInt8] {
    let lines = piece.split(separator: 0x0a)
    guard let tasks = try await marked(lines.map { try? JSONValue.parse($0) }) else { return piece }
    return zip(tasks, lines).flatMap { ($0?.bytes ?? $1) + [0x0a] }
  }

  private func markingSharedNames(inDocument body: [UInt8]) async throws(Failure) -> [UInt8] {
    guard let document = try? JSONValue.parse(body), let originals = document["tasks"]?.elements,
      let tasks = try await marked(originals)
    else { return body }
    var list = JSONWriter()
    list.array { for (task, original) in zip(tasks, originals) { $0.raw((task ?? original).bytes) } }
    return Array(document.setting("tasks", to: JSONValue(trusted: list.bytes[...])).bytes)
  }

  /// - Returns: the tasks that have changed, at their positions; nil if none can have.
  private func marked(_ tasks: [JSONValue?]) async throws(Failure) -> [JSONValue?]? {
    for case let task? in tasks { downloadNames.add(task) }
    guard try await preflight?.check(downloadNames) == true else { return nil }
    return tasks.map { $0.flatMap(downloadNames.marked) }
  }

  private func sendDocument(_ file: SubmissionFile) async throws(Failure) -> Answer {
    try await file.read(on: client.loop) { $0.count > Submission.documentLimit }
    guard file.text.count <= Submission.documentLimit else { throw Submission.tooLong(input.name) }
    let body = try Submission.body(of: input.name, document: file.text, name: name)
    let isAsItWas = file.isGzip && body == file.text
    return try await send(isAsItWas ? file.bytes : body, isGzip: isAsItWas)
  }

  private func send(_ document: [UInt8], isGzip: Bool) async throws(Failure) -> Answer {
    try preflight?.check(document[...])
    try await preflight?.checkCoordinator()
    let request = request(target.address(name: nil), "application/json", .bytes(document), isGzip: isGzip)
    return try await submit(request) { await $0.fetch() }
  }

  /// What is compressed is sent as it is.
  private func sendLines(_ file: SubmissionFile) async throws(Failure) -> Answer {
    try await sendPieces(isGzip: file.isGzip) { [client] () async throws(Failure) in
      try await file.nextBytes(on: client.loop)
    }
  }

  /// - Parameter next: gives nil at the end.
  private func sendPieces(isGzip: Bool, _ next: @escaping RepeatablePieces.Source) async throws(Failure) -> Answer {
    let pieces = RepeatablePieces { [preflight] () async throws(Failure) in
      let piece = try await next()
      if let piece, !isGzip { try await preflight?.check(lines: piece) }
      return piece
    }
    return try await send(pieces, isGzip: isGzip)
  }

  private func send(_ pieces: RepeatablePieces, isGzip: Bool) async throws(Failure) -> Answer {
    // What is wrong with the first task is mostly wrong with all.
    let first = try await pieces.next()
    if checksFirstTask, !isGzip, let first { try check(first) }
    guard pieces.rewind() else { throw Failure("cannot write a temporary file in \(ScratchDirectory.parent)") }
    let request = request(target.address(name: name), "application/x-ndjson", .none, isGzip: isGzip)
    return try await submit(request, rewind: pieces.rewind) { call throws(Failure) in try await sendOnce(pieces, call) }
  }

  /// Sends again while another command sends under the same key: what comes of that is the answer to this one, too.
  /// - Parameter rewind: whether all can be sent once more.
  private func submit(
    _ request: HTTPClientRequest, rewind: () -> Bool = { true },
    _ attempt: (CoordinatorCall) async throws(Failure) -> CoordinatorCall.Outcome
  ) async throws(Failure) -> Answer {
    // As long as the coordinator's Retry-After asks for.
    var patience = Patience(client, first: .seconds(1))
    var hasSaidSo = false
    while true {
      var failover = Failover(request, client)
      let hadSent = exchange(&hasSent, with: true)
      do throws(Failure) {
        let response = try await failover.run(rewind: rewind, attempt)
        // Only an earlier attempt of this command can have used a key of its own.
        return (try client.json(response), response.status == 202 || idempotencyKey == nil)
      } catch {
        if error.status == .unreachable, !failover.hasConnected { hasSent = hadSent }
        if "\(error)".contains("?stop_after=") {
          throw Failure("\(client.base) runs an older release; upgrade it to use run, --secret and --stop-after")
        }
        if error.status == .unreachable, failover.mayHaveArrived, idempotencyKey == nil {
          let flag = "--idempotency-key \(request.headers["Idempotency-Key"] ?? "")"
          throw Failure("\(error)\nIt may have been accepted: with \(flag), nothing runs twice.", status: .unreachable)
        }
        guard error.code == "key_in_use", rewind() else { throw error }
        if !hasSaidSo {
          let seconds = Int(Patience.limit.inSeconds)
          view.alert("another command is sending under this idempotency key; trying again for \(seconds) s")
        }
        hasSaidSo = true
        try await patience.wait(after: error)
      }
    }
  }

  private func sendOnce(
    _ pieces: RepeatablePieces, _ call: CoordinatorCall
  ) async throws(Failure) -> CoordinatorCall.Outcome {
    let upload = HTTPUpload()
    var call = call
    call.request.body = .upload(upload)
    let asking = client.loop.spawn { [call] in await call.fetch() }
    let feeding = client.loop.spawn { [self] in
      do throws(Failure) {
        try await feed(upload, pieces)
      } catch {
        inputFailure = error
        asking.cancel()
      }
    }
    let outcome = await withTaskCancellationHandler {
      await asking.value
    } onCancel: {
      asking.cancel()
    }
    let cause = inputFailure
    // Nobody else may read the file when it is sent again.
    feeding.cancel()
    await feeding.value
    inputFailure = nil
    if case .failure = outcome, let cause { throw cause }
    return outcome
  }

  /// - Parameter piece: begins with a whole line, unless that is longer.
  private func check(_ piece: [UInt8]) throws(Failure) {
    guard target.takesWholeTasks, let start = piece.firstIndex(where: { $0 > 0x20 }) else { return }
    let line = piece[start...].prefix { $0 != 0x0a }
    guard line.endIndex < piece.endIndex, (try? JSONValue.parse(line)) != nil else { return }
    if let why = TaskCheck.fault(of: line) {
      throw Failure("\(input.name): \(why)", status: order.template == nil ? .failed : .usage)
    }
    if let sums, FetchKind(task: JSONValue(trusted: line)) == .http, let why = ResultField.problem(ofPage: sums) {
      throw Failure("--summary-by: \(why)", status: .usage)
    }
    if let args = JSONValue(trusted: line)["args"] { try SecretFlag.check(args.bytes, against: secrets) }
    if let doubt = TaskCheck.doubt(of: line) { view.show(.doubt(code: "body_in_get", doubt)) }
    if case .batches(_, _, .some, _, _, _) = target, JSONValue(trusted: line)["key"]?.isString("invalid") == false {
      view.inform("the tasks have keys of their own: --limit applies per key, not per host")
    }
  }

  /// Writes what is read and no faster than it leaves, so that a file of any size takes the memory of a few pieces.
  private func feed(_ upload: HTTPUpload, _ pieces: RepeatablePieces) async throws(Failure) {
    while let piece = try await pieces.next() {
      if Task.isCancelled { return }
      upload.write(piece)
      if upload.isCongested { try await drained(upload) }
    }
    upload.finish()
  }

  private func drained(_ upload: HTTPUpload) async throws(Failure) {
    try await Wait.until(on: client.loop) { end in
      upload.onDrain = end
      return { upload.onDrain = nil }
    }
  }

  private func request(
    _ path: String, _ mediaType: String, _ body: HTTPClientRequest.Body, isGzip: Bool
  ) -> HTTPClientRequest {
    var headers: HTTPHeaders = ["Content-Type": mediaType]
    if isGzip { headers["Content-Encoding"] = "gzip" }
    headers["Idempotency-Key"] = idempotencyKey ?? ClusterClient.newIdempotencyKey()
    var request = client.request(path, method: "POST", headers: headers, body: body)
    SecretFlag.attach(secrets, to: &request)
    defaultName?.attach(to: &request)
    // As long as the file takes; silence ends it, unless it is the silence of who writes into a pipe.
    request.timeout = nil
    request.idleTimeout = input.keepsWaiting ? nil : ClusterClient.answerTimeout
    return request
  }
}
