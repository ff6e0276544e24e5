import Clockwork
import Coordinator
import HTTP
import IgnareoClient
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
  /// Whether a request may have reached a coordinator.
  private(set) var hasSent = false

  init(_ client: ClusterClient, _ submission: Submission, view: any NoticeView = NoticePrinter()) {
    self.client = client
    self.submission = submission
    self.view = view
  }

  /// A schedule gets all tasks in one uncompressed document.
  private var schedule: SchedulePlan? { submission.target.schedule }

  /// Reads the input, converts it, and sends it as one JSON document or as a stream of lines.
  func send(_ input: InputFile) async throws(Failure) -> Response {
    isStream = input.isStream
    let source = try await submission.open(input, on: client.loop)
    let preflight = submission.preflight
    // With `--save`, mark the downloads that may get the same file name on different nodes.
    let marker =
      submission.conversionOptions.overrides?["args"]?["save"] == nil ? nil : preflight.map(SharedNameMarker.init)
    let document: (body: [UInt8], gzip: [UInt8]?)?
    do { document = try await source.document(batchName: submission.options.name) } catch { throw Failure(error) }
    if let document {
      if let gzip = document.gzip, schedule == nil { return try await send(document: gzip, isGzip: true) }
      let marked = marker?.marking(document: document.body)
      return try await send(document: marked ?? document.body, isGzip: false)
    }
    let isGzip = source.isCompressed && schedule == nil
    let chunks = Self.body { () async throws(Failure) in
      var piece: [UInt8]?
      do throws(JobError) { piece = try await isGzip ? source.nextEncodedLines() : source.nextLines() } catch {
        throw Failure(error)
      }
      // Compressed input is sent without inspection.
      guard let lines = piece, !isGzip else { return piece }
      piece = marker?.marking(lines: lines)
      try preflight?.check(lines: piece ?? lines)
      return piece ?? lines
    }
    return try await send(chunks, from: input.name, isGzip: isGzip, checksFirstTask: !isGzip)
  }

  /// Wraps the failures of `source`, which `ClusterClient.failure` later unwraps.
  private static func body(_ source: @escaping @Sendable () async throws(Failure) -> [UInt8]?) -> ReplayableBody {
    ReplayableBody { () async throws(ClientError) in
      do throws(Failure) { return try await source() } catch {
        throw ClientError(error.status == .interrupted ? .cancelled : .bodyFailed, error.text, underlying: error)
      }
    }
  }

  /// Sends tasks that were already built.
  func send(_ lines: LineFile, from inputName: String, checksFirstTask: Bool) async throws(Failure) -> Response {
    try await send(ReplayableBody(lines.spool), from: inputName, isGzip: false, checksFirstTask: checksFirstTask)
  }

  /// Sends a JSON document that is entirely in memory.
  private func send(document: [UInt8], isGzip: Bool) async throws(Failure) -> Response {
    try submission.preflight?.check(document[...])
    // The document has the name.
    var options = submission.options
    options.name = nil
    if let schedule { return try await schedule.store(JSONValue(trusted: document[...]), options, client) }
    return try await submit(request(options, "application/json", .bytes(document), isGzip: isGzip))
  }

  /// Streams NDJSON lines. Reads the first chunk ahead, so that the first task can be validated before anything is
  /// sent.
  private func send(_ chunks: ReplayableBody, from inputName: String, isGzip: Bool, checksFirstTask: Bool)
    async throws(Failure) -> Response
  {
    let first: [UInt8]?
    do { first = try await chunks.next() } catch { throw client.failure(error) }
    if checksFirstTask, let task = first.flatMap(submission.firstTask) { try check(task, from: inputName) }
    guard chunks.rewind() else { throw Failure("cannot write a temporary file in \(ScratchDirectory.parent)") }
    if let schedule {
      return try await schedule.store(document(of: chunks, from: inputName), submission.options, client)
    }
    return try await submit(request(submission.options, "application/x-ndjson", .none, isGzip: isGzip), chunks)
  }

  /// Collects the NDJSON lines of a schedule's tasks.
  private func document(of chunks: ReplayableBody, from inputName: String) async throws(Failure) -> JSONValue {
    var text: [UInt8] = []
    do {
      while text.count <= SchedulePlan.maxInputBytes, let piece = try await chunks.next() { text += piece }
    } catch { throw client.failure(error) }
    guard text.count <= SchedulePlan.maxInputBytes else { throw SchedulePlan.tooLarge(inputName) }
    let lines = zip(1..., text.split(separator: 0x0a, omittingEmptySubsequences: false))
    let tasks = try lines.filter { $1.contains { $0 > 0x20 } }.map { number, line throws(Failure) in
      let reason = TaskMaker.validationError(of: submission.target.sample(of: line))
      if reason == nil, let task = try? JSONValue.parse(line) { return task }
      throw Failure("\(inputName), line \(number): \(reason ?? "is not valid JSON")")
    }
    return .object { $0.array("tasks") { array in for task in tasks { array.value(task) } } }
  }

  /// - Parameter chunks: the body to stream, or nil if the request has its own.
  private func submit(_ request: HTTPClientRequest, _ chunks: ReplayableBody? = nil) async throws(Failure) -> Response {
    let key = submission.idempotencyKey ?? ClusterClient.newIdempotencyKey()
    let upload = IdempotentUpload(request, key: key, client.coordinator)
    upload.onKeyInUse = { [view] in
      let seconds = Int(OutageTimer.defaultTimeout.inSeconds)
      view.alert("another command is sending under this idempotency key; trying again for \(seconds) s")
    }
    defer { hasSent = upload.hasSent }
    let response: CoordinatorCall.Response
    do { response = try await upload.send(chunks) } catch {
      let failure = client.failure(error)
      // If no server has ever sent a valid response, the address is the likelier cause.
      let isInDoubt = failure.status == .unreachable && error.mayHaveArrived && error.advice != .checkAddress
      guard isInDoubt, submission.idempotencyKey == nil else { throw failure }
      let advice = "It may have been accepted: with --idempotency-key \(key), nothing runs twice."
      throw Failure("\(failure)\n\(advice)", status: .unreachable)
    }
    // Status 202 means that this request created the batch. A generated idempotency key can only have been used by an
    // earlier try of this command, so the batch then counts as new too.
    return (try client.json(response), response.status == 202 || submission.idempotencyKey == nil)
  }

  /// Validates the first task, because an error in it is most likely in all tasks.
  private func check(_ task: JSONValue, from inputName: String) throws(Failure) {
    if let reason = TaskCheck.validationError(of: submission.target.sample(of: task.bytes)) {
      throw Failure("\(inputName): \(reason)", status: submission.conversionOptions.template == nil ? .failed : .usage)
    }
    try submission.checkFlags(against: task)
    if let warning = TaskCheck.warning(of: task.bytes) { view.show(.caution(code: "body_in_get", warning)) }
    // Notify the user if `--limit` will not apply per host. That is the case if the tasks have their own rate-limit
    // `key`. The key "invalid" does not count, because it marks the stand-in task for an invalid input line.
    if submission.options.hostLimit != nil, task["key"]?.isString("invalid") == false {
      view.inform("the tasks have keys of their own: --limit applies per key, not per host")
    }
  }

  private func request(
    _ options: BatchOptions, _ mediaType: String, _ body: HTTPClientRequest.Body, isGzip: Bool
  ) -> HTTPClientRequest {
    var headers: HTTPHeaders = ["Content-Type": mediaType]
    if isGzip { headers["Content-Encoding"] = "gzip" }
    var request = client.post(submission.target.path, options, headers: headers, body: body)
    // No overall timeout, because the file may be of any size. No idle timeout for a pipe, whose writer may pause
    // indefinitely.
    request.timeout = nil
    request.idleTimeout = isStream ? nil : CoordinatorClient.responseTimeout
    return request
  }
}
