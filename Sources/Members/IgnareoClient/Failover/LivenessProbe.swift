import Clockwork
import HTTP
import Loop
import Net

/// Polls a coordinator's `/healthz` while other requests to that coordinator are in flight. A frozen coordinator keeps
/// its connections open, so only a health check can distinguish it from a coordinator that is just slow. All of a
/// group's requests to one coordinator share a probe.
///
/// Guarded by: the thread of the client's loop.
final class LivenessProbe: @unchecked Sendable {
  /// One request's subscription to the probe of its coordinator.
  ///
  /// Guarded by: the thread of the client's loop.
  final class Watch: @unchecked Sendable {
    private var probe: LivenessProbe?
    fileprivate let cancelRequest: () -> Void
    /// The error of the health check that failed; nil as long as none has.
    fileprivate var failure: HTTPClientError?

    /// Starts watching, unless there is no other coordinator to fail over to.
    init(_ url: CoordinatorURL, _ client: CoordinatorClient, cancelRequest: @escaping () -> Void) {
      self.cancelRequest = cancelRequest
      guard client.group.listed != [url] else { return }
      let probe = client.group.probes[url] ?? LivenessProbe(url, client)
      probe.watches[ObjectIdentifier(self)] = self
      self.probe = probe
    }

    func stop() { probe.take()?.remove(self) }

    /// Returns the request's error, with the probe's cause if the probe has cancelled the request.
    func explaining(_ error: HTTPClientError) -> HTTPClientError {
      guard let failure else { return error }
      // Only the request's own error shows whether it was sent.
      return HTTPClientError(
        .timeout, host: failure.host, failure.message, isKnownUnprocessed: error.isKnownUnprocessed)
    }
  }

  private static let interval = Duration.seconds(2)
  private static let timeout = Duration.seconds(5)

  private let url: CoordinatorURL
  private let client: CoordinatorClient
  private var watches: [ObjectIdentifier: Watch] = [:]
  private var timer: LoopTimer?
  private var transfer: HTTPTransfer?

  private init(_ url: CoordinatorURL, _ client: CoordinatorClient) {
    self.url = url
    self.client = client
    client.group.probes[url] = self
    schedule()
  }

  private func remove(_ watch: Watch) {
    guard watches.removeValue(forKey: ObjectIdentifier(watch)) != nil, watches.isEmpty else { return }
    client.group.probes[url] = nil
    timer.take()?.cancel()
    transfer?.cancel()
  }

  private func schedule() {
    var request = HTTPClientRequest("\(url)/healthz")
    request.caBundle = client.credentials.caBundle
    request.timeout = Self.timeout
    request.followsRedirects = false
    // Without these credentials, a reverse proxy would respond with 401 and never contact the coordinator.
    if let basicAuth = url.basicAuth { request.headers["Authorization"] = basicAuth }
    timer = client.loop.schedule(after: Self.interval) { [self, request] in
      transfer = client.probeHTTP.start(request, onBody: { _ in }, onEnd: { [self] in didEnd($0) })
    }
  }

  private func didEnd(_ result: Result<HTTPClientTiming, HTTPClientError>) {
    transfer = nil
    timer = nil
    guard !watches.isEmpty else { return }
    // Only a timeout or an unreachable host counts as a failure. A refused connection does not, because a coordinator
    // that is shutting down may still be finishing its responses, and will close those connections itself.
    guard case .failure(let error) = result, error.code == .timeout || error.code == .connect && !error.isRefused
    else { return schedule() }
    client.group.probes[url] = nil
    for watch in exchange(&watches, with: [:]).values {
      watch.failure = error
      watch.cancelRequest()
    }
  }
}
