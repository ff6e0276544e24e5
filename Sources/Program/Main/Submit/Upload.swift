import Clockwork
import HTTP
import JSON
import Job
import Loop
import Net
import Tables

/// Uploads tasks, or items for a pool (a named collection of values), to a coordinator. A JSON document is sent at
/// once, and NDJSON lines are streamed as they are read. The submission's `preflight` checks can refuse the input
/// before it is sent.
///
/// Guarded by: the loop's thread, on which the command runs.
final class Upload: @unchecked Sendable {
  /// The JSON document of the batch or pool. `isNew` is false if an earlier upload with the same idempotency key
  /// created it.
  typealias Response = (document: JSONValue, isNew: Bool)

  private let client: ClusterClient
  /// The upload's settings: its target, its idempotency key, and how the input is converted.
  private let submission: Submission
  private let view: any NoticeView
  /// Whether the input is a stream, such as a pipe, instead of a regular file.
  private var isStream = false
  /// An error in reading the input. It cancels the request, and `sendOnce` throws it instead of the cancellation.
  private var inputFailure: Failure?
  /// Whether a request may have reached a coordinator.
  private(set) var hasSent = false

  init(_ client: ClusterClient, _ submission: Submission, view: any NoticeView = NoticePrinter()) {
    self.client = client
    self.submission = submission
    self.view = view
  }

  /// Reads the input, converts it, and sends it as one JSON document or as a stream of lines.
  func send(_ input: InputFile) async throws(Failure) -> Response {
    isStream = input.isStream
    let source = try await submission.open(input, on: client.loop)
    let preflight = submission.preflight
    // With `--save`, mark the downloads that may get the same file name on different nodes.
    let marker =
      submission.conversionOptions.overrides?["args"]?["save"] == nil ? nil : preflight.map(SharedNameMarker.init)
    let document: (body: [UInt8], gzip: [UInt8]?)?
    do { document = try await source.document(batchName: submission.name) } catch { throw Failure(error) }
    if let document {
      if let gzip = document.gzip { return try await send(document: gzip, isGzip: true) }
      let marked = try await marker?.marking(document: document.body)
      return try await send(document: marked ?? document.body, isGzip: false)
    }
    let chunks = ReplayableBody { () async throws(Failure) in
      var piece: [UInt8]?
      do throws(JobError) { piece = try await source.nextEncodedLines() } catch { throw Failure(error) }
      // Compressed input is sent without inspection.
      guard let lines = piece, !source.isCompressed else { return piece }
      piece = try await marker?.marking(lines: lines)
      try await preflight?.check(lines: piece ?? lines)
      return piece ?? lines
    }
    return try await send(chunks, from: input.name, isGzip: source.isCompressed, checksFirstTask: !source.isCompressed)
  }

  /// Sends tasks that were already built.
  func send(_ lines: LineFile, from inputName: String, checksFirstTask: Bool) async throws(Failure) -> Response {
    try await send(ReplayableBody(lines), from: inputName, isGzip: false, checksFirstTask: checksFirstTask)
  }

  /// Sends a JSON document that is entirely in memory.
  private func send(document: [UInt8], isGzip: Bool) async throws(Failure) -> Response {
    try submission.preflight?.check(document[...])
    try await submission.preflight?.checkCoordinator()
    let request = request(
      submission.target.pathAndQuery(name: nil), "application/json", .bytes(document), isGzip: isGzip)
    return try await submit(request) { await $0.fetch() }
  }

  /// Streams NDJSON lines. Reads the first chunk ahead, so that the first task can be validated before anything is
  /// sent.
  private func send(_ chunks: ReplayableBody, from inputName: String, isGzip: Bool, checksFirstTask: Bool)
    async throws(Failure) -> Response
  {
    let first = try await chunks.next()
    if checksFirstTask, let task = first.flatMap(submission.firstTask) { try check(task, from: inputName) }
    guard chunks.rewind() else { throw Failure("cannot write a temporary file in \(ScratchDirectory.parent)") }
    let path = submission.target.pathAndQuery(name: submission.name)
    let request = request(path, "application/x-ndjson", .none, isGzip: isGzip)
    return try await submit(request, rewind: chunks.rewind) { call throws(Failure) in try await sendOnce(chunks, call) }
  }

  /// Sends the request, and retries while another command is uploading with the same idempotency key. Once that upload
  /// ends, the coordinator responds with its outcome.
  ///
  /// - Parameter rewind: returns whether the body can be sent again.
  private func submit(
    _ request: HTTPClientRequest, rewind: () -> Bool = { true },
    _ attempt: (CoordinatorCall) async throws(Failure) -> CoordinatorCall.Outcome
  ) async throws(Failure) -> Response {
    // The first delay equals the coordinator's Retry-After.
    var backoff = RetryBackoff(client, initialDelay: .seconds(1))
    var hasReported = false
    while true {
      var failover = Failover(request, client)
      let hadSent = exchange(&hasSent, with: true)
      do throws(Failure) {
        let response = try await failover.run(rewind: rewind, attempt)
        // Status 202 means that this request created the batch. A generated idempotency key can only have been used by
        // an earlier try of this command, so the batch then counts as new too.
        return (try client.json(response), response.status == 202 || submission.idempotencyKey == nil)
      } catch {
        // If no connection was made, this try sent nothing.
        if error.status == .unreachable, !failover.hasConnected { hasSent = hadSent }
        if let advice = CoordinatorFeatures(client).upgradeAdvice(for: error) { throw Failure(advice) }
        if error.status == .unreachable, failover.mayHaveArrived, submission.idempotencyKey == nil {
          let flag = "--idempotency-key \(request.headers["Idempotency-Key"] ?? "")"
          throw Failure("\(error)\nIt may have been accepted: with \(flag), nothing runs twice.", status: .unreachable)
        }
        guard error.code == "key_in_use", rewind() else { throw error }
        if !hasReported {
          let seconds = Int(RetryBackoff.defaultTimeout.inSeconds)
          view.alert("another command is sending under this idempotency key; trying again for \(seconds) s")
        }
        hasReported = true
        try await backoff.wait(after: error)
      }
    }
  }

  /// Sends the request once, while a separate Swift task feeds its body.
  private func sendOnce(
    _ chunks: ReplayableBody, _ call: CoordinatorCall
  ) async throws(Failure) -> CoordinatorCall.Outcome {
    let upload = HTTPUpload()
    var call = call
    call.request.body = .upload(upload)
    let requestTask = client.loop.spawn { [call] in await call.fetch() }
    let feedTask = client.loop.spawn { [self] in
      do throws(Failure) {
        try await feed(upload, chunks)
      } catch {
        inputFailure = error
        requestTask.cancel()
      }
    }
    let outcome = await requestTask.join().get()
    let cause = inputFailure
    // The task that feeds the body must stop reading the file before the next try starts.
    feedTask.cancel()
    await feedTask.value
    inputFailure = nil
    if case .failure = outcome, let cause { throw cause }
    return outcome
  }

  /// Validates the first task, because an error in it is most likely in all tasks.
  private func check(_ task: JSONValue, from inputName: String) throws(Failure) {
    if let reason = TaskCheck.validationError(of: task.bytes) {
      throw Failure("\(inputName): \(reason)", status: submission.conversionOptions.template == nil ? .failed : .usage)
    }
    try submission.checkFlags(against: task)
    if let warning = TaskCheck.warning(of: task.bytes) { view.show(.caution(code: "body_in_get", warning)) }
    // Notify the user if `--limit` will not apply per host. That is the case for a new batch with a `limit` (the
    // `.some`) whose tasks have their own rate-limit `key`. The key "invalid" does not count, because it marks the
    // stand-in task for an invalid input line.
    if case .batches(_, _, .some, _, _, _) = submission.target, task["key"]?.isString("invalid") == false {
      view.inform("the tasks have keys of their own: --limit applies per key, not per host")
    }
  }

  /// Streams the body with backpressure, so that only a few chunks are in memory, whatever the size of the file.
  private func feed(_ upload: HTTPUpload, _ chunks: ReplayableBody) async throws(Failure) {
    while let piece = try await chunks.next() {
      if Task.isCancelled { return }
      upload.write(piece)
      if upload.isCongested { try await waitUntilDrained(upload) }
    }
    upload.finish()
  }

  private func waitUntilDrained(_ upload: HTTPUpload) async throws(Failure) {
    let isDrained = await CallbackWait.until(on: client.loop) { resume in
      upload.onDrain = resume
      return { upload.onDrain = nil }
    }
    guard isDrained else { throw Failure("interrupted", status: .interrupted) }
  }

  private func request(
    _ path: String, _ mediaType: String, _ body: HTTPClientRequest.Body, isGzip: Bool
  ) -> HTTPClientRequest {
    var headers: HTTPHeaders = ["Content-Type": mediaType]
    if isGzip { headers["Content-Encoding"] = "gzip" }
    headers["Idempotency-Key"] = submission.idempotencyKey ?? ClusterClient.newIdempotencyKey()
    var request = client.request(path, method: "POST", headers: headers, body: body)
    SecretFlag.attach(submission.secrets, to: &request)
    submission.defaultName?.attach(to: &request)
    // No overall timeout, because the file may be of any size. No idle timeout for a pipe, whose writer may pause
    // indefinitely.
    request.timeout = nil
    request.idleTimeout = isStream ? nil : ClusterClient.responseTimeout
    return request
  }
}
