import JSON

/// The fast path for lists of URLs: the bytes of a task that was made once, cut where its URL occurs.
struct URLStamp: Sendable {
  /// A plain URL that no template contains.
  static let probe = "http://url-stamp.invalid/5f0c9e"

  private let parts: [[UInt8]]

  /// - Parameter task: made of `probe`, by a template that copies the URL unchanged.
  init?(_ task: JSONValue) {
    parts = task.text.split(separator: Self.probe, omittingEmptySubsequences: false).map { Array($0.utf8) }
    // With these bounds, no plain URL makes a task that is too large.
    guard parts.count <= 32, task.bytes.count <= TableLimits.pieceBytes else { return nil }
  }

  /// - Parameter url: one for which `RequestURL.isPlain` holds.
  func write(_ url: ArraySlice<UInt8>, to bytes: inout [UInt8]) {
    for index in parts.indices {
      if index > 0 { bytes.append(contentsOf: url) }
      bytes.append(contentsOf: parts[index])
    }
  }
}
