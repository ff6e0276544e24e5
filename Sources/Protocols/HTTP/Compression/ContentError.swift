/// An error that stopped the decompression of a response body.
package struct ContentError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The underlying error. Its offset refers to the compressed bytes.
  package let flaw: GzipError
  /// The number of decompressed bytes delivered before the error.
  package let count: Int

  init(_ flaw: GzipError, after count: Int) { (self.flaw, self.count) = (flaw, count) }

  /// Whether the data is merely truncated, which is expected in a 206 (Partial Content) response.
  package var isCutOff: Bool { flaw.cause == .torn }

  package var description: String {
    "its body cannot be decompressed: \(flaw), after \(count) bytes of output"
  }
}
