import HTTP
import Loop
package import Net

/// Sends a request that creates a batch, or adds tasks or items, so that it takes effect at most once however often it
/// is resent.
///
/// Guarded by: the thread of the client's loop.
package final class IdempotentUpload: @unchecked Sendable {
  private let client: CoordinatorClient
  private var request: HTTPClientRequest
  /// An error in reading the body. It cancels the request, and `sendOnce` throws it instead of the cancellation.
  private var bodyFailure: ClientError?
  /// Whether a request may have reached a coordinator.
  package private(set) var hasSent = false
  /// Called at most once, if the upload has to wait for another client's request with the same key.
  package var onKeyInUse: (() -> Void)?

  package init(_ request: HTTPClientRequest, key: String, _ client: CoordinatorClient) {
    self.client = client
    self.request = request
    self.request.headers["Idempotency-Key"] = key
  }

  /// - Parameter chunks: the body to stream, or nil if the request has its own.
  /// - Returns: a 2xx response. For a new batch, its status is 202, or 200 if an earlier request with the same key
  ///   created the batch.
  package func send(_ chunks: ReplayableBody? = nil) async throws(ClientError) -> CoordinatorCall.Response {
    func rewind() -> Bool { chunks?.rewind() ?? true }
    // The first delay equals the coordinator's Retry-After.
    var backoff = RetryBackoff(client, initialDelay: .seconds(1))
    while true {
      var failover = Failover(request, client)
      let hadSent = exchange(&hasSent, with: true)
      do throws(ClientError) {
        return try await failover.run(rewind: rewind) { call throws(ClientError) in
          if let chunks { try await sendOnce(chunks, call) } else { await call.fetch() }
        }
      } catch {
        // If no connection was made, this try sent nothing.
        if error.isUnreachable, !failover.hasConnected { hasSent = hadSent }
        // Once the other client's upload ends, the coordinator responds with its outcome.
        guard error.code == "key_in_use", rewind() else { throw error }
        onKeyInUse.take()?()
        try await backoff.wait(after: error)
      }
    }
  }

  /// Sends the request once, while a separate Swift task feeds its body.
  private func sendOnce(
    _ chunks: ReplayableBody, _ call: CoordinatorCall
  ) async throws(ClientError) -> CoordinatorCall.Outcome {
    let upload = HTTPUpload()
    var call = call
    call.request.body = .upload(upload)
    let requestTask = client.loop.spawn { [call] in await call.fetch() }
    let feedTask = client.loop.spawn { [self] in
      do throws(ClientError) {
        try await feed(upload, chunks)
      } catch {
        bodyFailure = error
        requestTask.cancel()
      }
    }
    let outcome = await requestTask.join().get()
    let cause = bodyFailure
    // The task that feeds the body must stop reading it before the next try starts.
    feedTask.cancel()
    await feedTask.value
    bodyFailure = nil
    if case .failure = outcome, let cause { throw cause }
    return outcome
  }

  /// Streams the body with backpressure, so that only a few chunks are in memory, whatever the size of the body.
  private func feed(_ upload: HTTPUpload, _ chunks: ReplayableBody) async throws(ClientError) {
    while let chunk = try await chunks.next() {
      if Task.isCancelled { return }
      upload.write(chunk)
      if upload.isCongested { try await waitUntilDrained(upload) }
    }
    upload.finish()
  }

  private func waitUntilDrained(_ upload: HTTPUpload) async throws(ClientError) {
    let isDrained = await CallbackWait.until(on: client.loop) { resume in
      upload.onDrain = resume
      return { upload.onDrain = nil }
    }
    guard isDrained else { throw .cancelled }
  }
}
