/// Thrown when a link check gets no complete response for a URL. The link is unchecked, and the task does not fail.
struct LinkObstacle: Error {
  let cause: String
  /// Set if only the body failed, and the status already shows whether the link works.
  var status: Int?
}
