internal import Fetch
internal import HTTP
internal import Net

/// Health checks for the gate, the node's per-host rate limiter, which also detects host outages.
extension Fetcher {
  /// Requests a URL that worked earlier, if the gate cannot determine whether only the URL of `failed` is broken or its
  /// whole host is down. The outcome is reported only to the gate.
  @inline(never)
  func checkHealth(after failed: FetchRequest) async {
    // `pass` is the attempt's connection to the gate, and has a URL only if the gate asked for a check. The check
    // carries the failed request's credentials, so it must go to the same origin.
    guard let pass = context.run.shared.pass, let url = pass.healthCheckURL.take(),
      let origin = ParsedURL(failed.url), ParsedURL(url)?.hasSameOrigin(as: origin) == true
    else { return }
    var request = failed
    request.target = URLTarget(url: url, host: failed.host)
    pass.isCheckingHealth = true
    defer { pass.isCheckingHealth = false }
    var uncached = self
    uncached.cache = nil
    _ = try? await uncached.response(to: request, into: BufferSink(reading: .headsOnly))
  }
}
