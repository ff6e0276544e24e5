internal import Fetch
internal import HTTP
internal import Messages
internal import Net

/// The innermost layer: adds the trace context, and sends the request through the host gate.
struct Transport: FetchLayer {
  let context: TaskContext

  /// A `Session` uses this too. The attempt observes the transfer, which gives it the secrets.
  @inline(__always)
  static func transfer(for request: consuming HTTPClientRequest, in attempt: TaskRun.Shared) -> HTTPTransfer {
    if let trace = attempt.trace, !request.headers.contains(TraceParent.field) {
      request.headers.add(TraceParent.field, trace.headerValue(.random(in: 1 ... .max)))
    }
    request.acceptsCompression = request.headers.acceptCompression
    (request.gate, request.lookupGroup) = (attempt.pass, attempt.pass?.group ?? 0)
    request.isIdempotent = attempt.saysRepeatable
    if case .none = request.body {} else { request.requiresCompleteUpload = true }
    return attempt.runner.client.transfer(for: request, observer: attempt)
  }

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    let (attempt, pass) = (context.run.shared, context.run.shared.pass)
    request.notBefore = attempt.startTime
    var transfer: HTTPTransfer
    repeat {
      while attempt.whenBegun != nil, let pause = pass?.remainingPause {
        pass?.noteHold(.backoff)
        try await context.sleep(pause)
      }
      pass?.isWithdrawn = false
      transfer = makeTransfer(&request, into: sink)
      await context.runner.client.run(transfer)
    } while pass?.isWithdrawn == true && context.cancellation == nil
    if let late = transfer.lateness {
      attempt.startTime = nil
      attempt.remarks.recordLateness(late)
    }
    return try transfer.takeResponse()
  }

  /// Not inlined, and by reference: each copy of the request would stay in the frame of a suspended task.
  @inline(never)
  private func makeTransfer(_ request: inout HTTPClientRequest, into sink: any BodySink) -> HTTPTransfer {
    let transfer = Self.transfer(for: request, in: context.run.shared)
    transfer.sink = sink
    return transfer
  }
}
