import Clockwork
import HTTP
import Loop
import Net

/// Asks for `/healthz` while a request is under way. A frozen coordinator closes no connection, and only this tells it
/// from one that needs long for the request.
///
/// Guarded by: the loop's thread, on which commands run.
final class LivenessProbe: @unchecked Sendable {
  private static let interval = Duration.seconds(2)
  private static let timeout = Duration.seconds(5)

  private let http: HTTPClient
  private var request: HTTPClientRequest
  private var onFailure: (() -> Void)?
  private var timer: LoopTimer?
  private var transfer: HTTPTransfer?
  private(set) var failure: HTTPClientError?

  /// Does nothing if there is no other coordinator to turn to.
  init(_ url: CoordinatorURL, _ client: ClusterClient, onFailure: @escaping () -> Void) {
    (http, request, self.onFailure) = (client.http, HTTPClientRequest("\(url)/healthz"), onFailure)
    (request.caBundle, request.timeout, request.followsRedirects) = (client.access.authorities, Self.timeout, false)
    // Otherwise the proxy itself responds, with 401.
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
    // One that refuses connections may still be finishing its responses, and closes them by itself.
    guard case .failure(let error) = result, error.code == .timeout || error.code == .connect && !error.isRefused
    else { return schedule() }
    failure = error
    onFailure()
  }
}
