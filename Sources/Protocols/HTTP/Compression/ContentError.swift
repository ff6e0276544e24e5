/// An error that stopped the decompression of a response body.
package struct ContentError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The decompressor's error. The offset that it reports is in the compressed input, not in the output.
  package let underlying: GzipError
  /// The number of decompressed bytes delivered before the error.
  package let outputByteCount: Int

  init(_ underlying: GzipError, after outputByteCount: Int) {
    self.underlying = underlying
    self.outputByteCount = outputByteCount
  }

  /// Whether the error is that the compressed data ended early. That is expected in a 206 (Partial Content) response.
  package var isTruncated: Bool { underlying.cause == .truncated }

  package var description: String {
    "its body cannot be decompressed: \(underlying), after \(outputByteCount) bytes of output"
  }
}
