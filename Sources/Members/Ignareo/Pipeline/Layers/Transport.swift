internal import Fetch
internal import HTTP
internal import Messages
internal import Net

/// The innermost `FetchLayer` (request middleware). It adds the W3C trace context and sends the request with the HTTP
/// client, subject to the node's per-host rate limits, which the attempt's `pass` enforces.
struct Transport: FetchLayer {
  let context: TaskContext
  var write: FlowWrite?

  /// Creates the transfer for a request. The library's `Session` uses this function too. The attempt is the transfer's
  /// observer, through which the transfer gets the attempt's secrets.
  @inline(__always)
  static func transfer(
    for request: consuming HTTPClientRequest, in attempt: TaskRun.Shared, as write: FlowWrite? = nil
  ) -> HTTPTransfer {
    if let trace = attempt.trace, !request.headers.contains(TraceParent.field) {
      request.headers.add(TraceParent.field, trace.headerValue(.random(in: 1 ... .max)))
    }
    request.acceptsCompression = request.headers.acceptCompression
    request.gate = attempt.pass
    // DNS lookups are queued fairly by group, and each batch is one group.
    request.lookupGroup = attempt.pass?.group ?? 0
    request.isIdempotent = request.isIdempotent ?? attempt.declaredRepeatable
    if case .none = request.body {} else { request.requiresCompleteUpload = true }
    return attempt.runner.client.transfer(for: request, observer: write ?? attempt)
  }

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    let attempt = context.run.shared
    let pass = context.run.shared.pass
    request.notBefore = attempt.startTime
    var transfer: HTTPTransfer
    repeat {
      // An attempt begins when its first request is sent, and `whenBegun` is non-nil until then. Such an attempt waits
      // out any `Retry-After` pause here, without occupying a connection slot.
      while attempt.whenBegun != nil, let pause = pass?.remainingPause {
        pass?.noteHold(.backoff)
        try await context.sleep(pause)
      }
      if attempt.isStalled { try await context.run.waitOutStall() }
      transfer = makeTransfer(&request, into: sink)
      await context.runner.client.run(transfer)
      // The request is withdrawn, and sent again, if a `Retry-After` pause or a stall began while it was queued.
    } while transfer.isWithdrawn && context.cancellation == nil
    // `lateness` is how long after its scheduled start time the request was sent, and is nil without such a time. The
    // start time applies only to one request, so clear it.
    if let late = transfer.lateness {
      attempt.startTime = nil
      attempt.remarks.recordLateness(late)
    }
    return try transfer.takeResponse()
  }

  /// Never inlined, and takes the request by reference, because each copy of the request would stay in the async frame
  /// of a suspended task.
  @inline(never)
  private func makeTransfer(_ request: inout HTTPClientRequest, into sink: any BodySink) -> HTTPTransfer {
    let transfer = Self.transfer(for: request, in: context.run.shared, as: write)
    transfer.sink = sink
    return transfer
  }
}
