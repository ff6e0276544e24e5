/// An error that stopped the decompression of a response body.
package struct ContentError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The underlying error. Its offset refers to the compressed bytes.
  package let underlying: GzipError
  /// The number of decompressed bytes delivered before the error.
  package let outputByteCount: Int

  init(_ underlying: GzipError, after outputByteCount: Int) {
    self.underlying = underlying
    self.outputByteCount = outputByteCount
  }

  /// Whether the data is merely truncated, which is expected in a 206 (Partial Content) response.
  package var isTruncated: Bool { underlying.cause == .truncated }

  package var description: String {
    "its body cannot be decompressed: \(underlying), after \(outputByteCount) bytes of output"
  }
}
