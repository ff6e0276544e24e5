import Clockwork
import HTTP
import Loop
import Net

/// Polls a coordinator's `/healthz` while another request to that coordinator is in flight. A frozen coordinator keeps
/// its connections open, so only a health check can distinguish it from a coordinator that is just slow.
///
/// Guarded by: the thread of the client's loop.
final class LivenessProbe: @unchecked Sendable {
  private static let interval = Duration.seconds(2)
  private static let timeout = Duration.seconds(5)

  private let http: HTTPClient
  private var request: HTTPClientRequest
  private var onFailure: (() -> Void)?
  private var timer: LoopTimer?
  private var transfer: HTTPTransfer?
  /// The error of the health check that failed; nil as long as none has.
  private(set) var failure: HTTPClientError?

  /// Starts polling, unless there is no other coordinator to fail over to.
  init(_ url: CoordinatorURL, _ client: CoordinatorClient, onFailure: @escaping () -> Void) {
    http = client.http
    request = HTTPClientRequest("\(url)/healthz")
    self.onFailure = onFailure
    request.caBundle = client.credentials.caBundle
    request.timeout = Self.timeout
    request.followsRedirects = false
    // Without these credentials, a reverse proxy would respond with 401 and never contact the coordinator.
    if let basicAuth = url.basicAuth { request.headers["Authorization"] = basicAuth }
    if client.group.listed != [url] { schedule() }
  }

  func stop() {
    onFailure = nil
    timer?.cancel()
    transfer?.cancel()
  }

  private func schedule() {
    timer = http.loop.schedule(after: Self.interval) { [self] in
      transfer = http.start(request, onBody: { _ in }, onEnd: { [self] in didEnd($0) })
    }
  }

  private func didEnd(_ result: Result<HTTPClientTiming, HTTPClientError>) {
    transfer = nil
    guard let onFailure else { return }
    // Only a timeout or an unreachable host counts as a failure. A refused connection does not, because a coordinator
    // that is shutting down may still be finishing its responses, and will close those connections itself.
    guard case .failure(let error) = result, error.code == .timeout || error.code == .connect && !error.isRefused
    else { return schedule() }
    failure = error
    onFailure()
  }
}
