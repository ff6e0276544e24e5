internal import Fetch
internal import HTTP
internal import Net

extension Fetcher {
  /// Requests a URL that has worked, if the gate cannot tell whether `failed` is broken or its host is down. Only the
  /// gate uses the outcome.
  @inline(never)
  func checkHealth(after failed: FetchRequest) async {
    // The check carries the failed request's credentials, so it stays within their origin.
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
