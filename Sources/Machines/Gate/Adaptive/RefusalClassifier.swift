/// Decides whether a host's 429 responses limit the request rate or the concurrency.
///
/// A concurrency limit is assumed first, because no fixed rate keeps a host's workers busy without overloading them. A
/// rate limiter soon reveals itself, because it also refuses requests at a concurrency that it has accepted before.
struct RefusalClassifier: Sendable {
  /// The highest number of requests in flight at which a request has succeeded. Responses in transit make it a little
  /// too high.
  private var highestLoad = 0
  /// How many times in a row the errors have returned although the concurrency bound was kept.
  private var relapses = 0

  mutating func recordSuccess(inFlight: Int) { highestLoad = max(highestLoad, inFlight) }

  /// Records a 429, and returns whether it points to a rate limit. It does if the errors keep returning within the
  /// concurrency bound, or if the load is at most 70% of one that has succeeded.
  ///
  /// - Parameters:
  ///   - bound: the concurrency limit that earlier refusals have set.
  ///   - isOnset: whether this is the first refusal since the host recovered.
  mutating func revealsRateLimit(inFlight: Int, bound: Int?, isOnset: Bool) -> Bool {
    if isOnset { relapses = inFlight <= bound ?? 0 ? relapses + 1 : 0 }
    return relapses >= 2 || inFlight <= max(1, highestLoad * 7 / 10)
  }
}
