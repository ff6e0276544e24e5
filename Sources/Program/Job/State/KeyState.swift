import JSON

/// What the remote API knows about the current idempotency key of a job's row (one task of a resumable command).
enum KeyState: UInt8 {
  case unused
  /// The API has sent a definite response, which it would replay for this key.
  case spent
  /// A request ended without a definite response.
  case inDoubt
  /// The API has responded with 409 after such a request, which it is probably still processing.
  case inProgress

  var isUnsettled: Bool { self == .inDoubt || self == .inProgress }

  /// Updates the state with the result of a request that carried the key. A harmless failure is one that had no effect.
  mutating func record(_ result: JSONValue, _ outcome: StoredRow.Outcome) {
    guard outcome != .ok else { return self = .spent }
    // Check whether an earlier request may have reached the API. If so, a 4xx is not definite. For example, a 401 after
    // a timeout says nothing about the first request.
    let followsUnsettledRequest = isUnsettled || !outcome.isHarmlessFailure && result["attempts"]?.int ?? 0 > 1
    switch result["error"]?["http"]?["status"]?.int ?? 0 {
    case 409: if followsUnsettledRequest { self = .inProgress }
    // Any other 4xx that is not retryable is a definite response, unless it follows a request with an unknown outcome.
    case 400..<500 where !followsUnsettledRequest && result["error"]?["retryable"]?.bool != true: self = .spent
    default: if !outcome.isHarmlessFailure { self = .inDoubt }
    }
  }
}
