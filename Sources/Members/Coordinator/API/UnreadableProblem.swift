import Net

extension Problem {
  /// The error response for a request that failed because the journal could not be read.
  static let unreadable = Problem(
    status: 503, code: "busy", title: "The journal cannot be read now",
    detail: "A disk read failed; check the journal's disk and the log. No data is known to be lost; "
      + "retry shortly.", retryAfter: 1)
}
