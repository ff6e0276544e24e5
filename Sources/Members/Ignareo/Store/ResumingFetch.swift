internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// The requests of one attempt at a download. When a connection breaks, it asks for the rest with `Range`.
///
/// Guarded by: the loop's thread.
final class ResumingFetch {
  /// What was decided at the head of the latest response.
  private enum Verdict {
    /// No response with an expected status has arrived.
    case pending
    case saving
    /// The status is expected, but the body is not the file.
    case skipped
    /// The range does not continue the bytes received so far.
    case mismatched
    case failed(TaskFailure)
  }

  private let arguments: HTTPArguments
  private let destination: any Destination
  private let capture: PageCapture?
  private let context: TaskContext
  private let pump: BodyPump
  private var version = RemoteVersion(validator: nil, length: nil)
  /// How many bytes of `version` have been received.
  private var offset = 0
  private var verdict = Verdict.pending
  private var hasSaved = false

  init(_ arguments: HTTPArguments, to destination: any Destination, _ capture: PageCapture?, _ context: TaskContext) {
    (self.arguments, self.destination, self.capture, self.context) = (arguments, destination, capture, context)
    pump = BodyPump(to: destination, on: context.runner.loop)
  }

  /// If the task asks for a range itself, that range is the file.
  private var mayUseRanges: Bool { arguments.request.method == "GET" && !arguments.request.headers.contains("range") }
  private var mayResend: Bool { context.run.shared.saysRepeatable != false }
  private var canResume: Bool { offset > 0 && version.validator != nil }

  /// - Returns: the last response, and no file if its status is not 2xx.
  func run() async throws -> (HTTPClientResponse, SavedFile?) {
    if mayUseRanges, let partial = try await destination.recover(isRetry: context.attempt > 1) {
      (version, offset) = partial
    }
    var (furthest, stalls) = (offset, 0)
    while true {
      let failure: TaskFailure
      switch try await request() {
      case .success(var response):
        guard case .saving = verdict else { return (response, nil) }
        if mayUseRanges, response.status == 206 { response.head.status = 200 }
        return (response, try await pump.publish())
      case .failure(let error): failure = error
      }
      if case .mismatched = verdict {
        offset = 0
        continue
      }
      (furthest, stalls) = offset > furthest ? (offset, 0) : (furthest, stalls + 1)
      guard stalls <= StoreLimits.stalledResumes, shouldResume(after: failure) else { throw failure }
      guard stalls > 0 else { continue }
      try await context.sleep(StoreLimits.resumeBackoff.pause(afterFailures: stalls, using: &context.runner.generator))
    }
  }

  private func shouldResume(after failure: TaskFailure) -> Bool {
    guard hasSaved, canResume, mayResend, context.cancellation == nil else { return false }
    // With `timeout_s` among the arguments, a timeout may be that limit and not a stall.
    return failure.code == .lost || failure.code == .connect
      || (failure.code == .timeout && arguments.request.timeout == nil)
  }

  /// - Throws: what no further request can fix.
  private func request() async throws -> Result<HTTPClientResponse, TaskFailure> {
    var arguments = arguments
    let isResuming = canResume
    if isResuming, let validator = version.validator {
      arguments.request.headers.add("Range", "bytes=\(offset)-")
      arguments.request.headers.add("If-Range", validator)
    }
    verdict = .pending
    pump.detach()
    let outcome: Result<HTTPClientResponse, any Error>
    do {
      outcome = .success(
        try await HTTPTask.response(arguments, context, body: .kept) { transfer in
          transfer.consumer = { self.consumer(for: $0, of: transfer, isResuming: isResuming) }
        })
    } catch { outcome = .failure(error) }
    try await pump.settle()
    if case .failed(let failure) = verdict { throw failure }
    switch outcome {
    case .success(let response):
      guard case .saving = verdict, offset < version.length ?? 0 else { return .success(response) }
      return .failure(TaskFailure(.lost, "\(arguments.host) sent only \(offset) of \(version.length ?? 0) bytes"))
    case .failure(let failure as TaskFailure):
      if isResuming, let status = failure.answer?.status, Self.rejectsRange(status) { verdict = .mismatched }
      return .failure(failure)
    case .failure(let error):
      if pump.didDisconnect { return .failure(TaskFailure(.lost, "the store was too slow to keep the connection")) }
      guard case .mismatched = verdict else { throw error }
      return .failure(TaskFailure(.lost, "\(arguments.host) sent a range of a different file"))
    }
  }

  private static func rejectsRange(_ status: Int) -> Bool { status == 412 || status == 416 }

  // MARK: Receiving

  private func consumer(
    for head: HTTPClientResponse.Head, of transfer: HTTPTransfer, isResuming: Bool
  ) -> ([UInt8]) -> Void {
    verdict = judge(head, isResuming: isResuming)
    if case .saving = verdict, let failure = excess(version.length ?? 0) { verdict = .failed(failure) }
    switch verdict {
    case .saving:
      hasSaved = true
      pump.attach(transfer, isResumable: version.validator != nil && mayResend)
      // The transfer owns this closure, so a strong reference would be a cycle.
      return { [weak transfer] in self.receive($0, from: transfer) }
    case .mismatched, .failed: transfer.cancel()
    case .pending, .skipped: break
    }
    return { _ in }
  }

  private func judge(_ head: HTTPClientResponse.Head, isResuming: Bool) -> Verdict {
    guard head.status / 100 == 2 else { return isResuming && Self.rejectsRange(head.status) ? .mismatched : .skipped }
    if let verdict = verdict(onSubstitute: head) { return verdict }
    let isPartial = head.status == 206 && mayUseRanges
    if isPartial, isResuming {
      guard version.isContinued(by: head.headers, at: offset), capture?.canContinue(head, at: offset) != false else {
        return .mismatched
      }
      version = RemoteVersion(validator: version.validator, length: ContentRange(head.headers)?.total)
      return .saving
    }
    if isPartial, ContentRange(head.headers)?.first != 0 {
      return .failed(TaskFailure(.lost, "\(arguments.host) sent a range that was not requested"))
    }
    let announced = RemoteVersion(head.headers, isPartial: isPartial)
    version = RemoteVersion(
      validator: mayUseRanges ? announced.validator : nil, length: announced.length)
    offset = 0
    pump.begin(version)
    capture?.begin(head)
    return .saving
  }

  /// Nil unless the response is a success without the file (RFC 9110, sections 15.3.3, 15.3.5 and 15.3.6).
  private func verdict(onSubstitute head: HTTPClientResponse.Head) -> Verdict? {
    guard head.status == 202 || head.status == 204 || head.status == 205 else { return nil }
    let cause = "\(URLTarget.forPeople(head.url)) responded \(head.status) instead of sending a file"
    if head.status == 202, arguments.request.method == "GET", !arguments.expected.names(202) {
      var failure = TaskFailure(.httpStatus, "\(cause); it is not ready, or a firewall intervened", isRetryable: true)
      failure.answer = TaskFailure.Answer(url: head.url, status: head.status)
      return .failed(failure)
    }
    // The receipt for an accepted POST is what the user wants to save.
    if head.status == 202, head.headers["content-length"] != "0" { return nil }
    context.run.shared.warn(.nothingSaved, "\(cause); any earlier file was kept")
    return .skipped
  }

  private func receive(_ bytes: [UInt8], from transfer: HTTPTransfer?) {
    offset += bytes.count
    capture?.append(bytes)
    guard let failure = excess(offset) else { return pump.append(bytes) }
    verdict = .failed(failure)
    transfer?.cancel()
  }

  /// The client's own limit counts each response separately, and so would miss a resumed file.
  private func excess(_ size: Int) -> TaskFailure? {
    if let limit = arguments.request.maxBodyBytes, size > limit {
      return TaskFailure(
        .tooLarge, "\(arguments.host): its body is larger than \(limit) bytes; raise max_body_bytes")
    }
    guard let length = version.length, size > length else { return nil }
    return TaskFailure(.lost, "\(arguments.host) sent more than the \(length) bytes it announced", isRetryable: false)
  }
}
