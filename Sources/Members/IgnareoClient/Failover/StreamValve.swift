import Loop
import Net

/// Lets the consumer of a streamed response apply backpressure. While the valve is closed, the response is not read, so
/// TCP flow control slows the coordinator down.
///
/// Guarded by: the thread of the client's loop.
package final class StreamValve: @unchecked Sendable {
  private(set) var isOpen = true
  /// The request in flight, which changes with each attempt.
  weak var transfer: HTTPTransfer?
  private var onOpen: (() -> Void)?

  func close() {
    isOpen = false
    transfer?.pause()
  }

  func open() {
    guard !exchange(&isOpen, with: true) else { return }
    onOpen?()
    transfer?.resume()
  }

  func waitUntilOpen(on loop: EventLoop) async throws(ClientError) {
    while !isOpen {
      let isResumed = await CallbackWait.until(on: loop) { resume in
        onOpen = resume
        return { [self] in onOpen = nil }
      }
      guard isResumed else { throw .cancelled }
    }
  }
}
