import JSON

/// The fast path for building tasks from a URL list. One task is built with a marker URL (`marker`) and split at the
/// marker. Each line's task is then those fragments joined with the line's URL.
///
/// This works only for plain URLs, which are certainly valid and need no escaping in JSON.
struct URLStamp: Sendable {
  /// The marker: a plain URL that no template contains.
  static let marker = "http://url-stamp.invalid/5f0c9e"

  /// The task's bytes before, between and after the occurrences of the marker.
  private let parts: [[UInt8]]

  /// - Parameter task: the task built from `marker`, with a template that copies the URL unchanged.
  init?(_ task: JSONValue) {
    parts = task.text.split(separator: Self.marker, omittingEmptySubsequences: false).map { Array($0.utf8) }
    // With these bounds, no plain URL makes a task that is too large.
    guard parts.count <= 32, task.bytes.count <= TableLimits.outputChunkBytes else { return nil }
  }

  /// - Parameter url: a URL for which `RequestURL.isPlain` is true.
  func write(_ url: ArraySlice<UInt8>, to bytes: inout [UInt8]) {
    for index in parts.indices {
      if index > 0 { bytes.append(contentsOf: url) }
      bytes.append(contentsOf: parts[index])
    }
  }
}
