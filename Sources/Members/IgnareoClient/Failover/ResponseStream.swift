import HTTP
import Loop
import Net

/// Streams the body of one HTTP response to a callback. The body of a non-2xx response is buffered instead.
///
/// Guarded by: the thread of the client's loop, on which the HTTP client's callbacks also run.
final class ResponseStream: @unchecked Sendable {
  /// Buffering of an error body stops at this size. Real error bodies are short.
  private static let maxErrorBodyBytes = 64 << 10

  private(set) var status = 0
  private(set) var headers = HTTPHeaders()
  /// The body of a non-2xx response.
  private(set) var errorBody: [UInt8] = []
  /// Whether the callback has returned false to stop the stream.
  private(set) var isStopped = false
  private let onChunk: ([UInt8]) -> Bool
  private let valve: StreamValve?
  private var transfer: HTTPTransfer?

  /// - Parameter onChunk: called with each chunk of the body, until it returns false.
  init(valve: StreamValve?, _ onChunk: @escaping ([UInt8]) -> Bool) {
    self.valve = valve
    self.onChunk = onChunk
  }

  /// Sends the request and waits for the response to end. Cancelling the Swift task cancels the request.
  /// - Returns: the error, or nil if the response arrived completely.
  func run(_ request: HTTPClientRequest, _ client: HTTPClient) async -> HTTPClientError? {
    await withTaskCancellationHandler {
      await withUnsafeContinuation { (continuation: UnsafeContinuation<HTTPClientError?, Never>) in
        transfer = client.start(
          request,
          onHead: { [self] head in
            status = head.status
            headers = head.headers
          },
          onBody: { [self] bytes in handleBodyChunk(bytes) },
          onEnd: { [self] result in
            transfer = nil
            valve?.transfer = nil
            switch result {
            case .success: continuation.resume(returning: nil)
            case .failure(let error): continuation.resume(returning: error)
            }
          })
        valve?.transfer = transfer
      }
    } onCancel: {
      client.loop.execute { [self] in cancel() }
    }
  }

  func cancel() { transfer?.cancel() }

  private func handleBodyChunk(_ bytes: [UInt8]) {
    if (200..<300).contains(status) {
      guard !isStopped, !onChunk(bytes) else { return }
      isStopped = true
      transfer?.cancel()
    } else if errorBody.count < Self.maxErrorBodyBytes {
      errorBody += bytes
    }
  }
}
