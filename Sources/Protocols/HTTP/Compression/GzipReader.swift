/// A strict streaming gzip decompressor (RFC 1952) for files and incoming request bodies. The input must be one or more
/// complete gzip members (header, compressed data and trailer), with nothing after the last one.
package final class GzipReader {
  /// The maximum size of a chunk that `next` returns.
  package static let maxChunkBytes = InflateMemory.outputBytes

  // Swift's run-time exclusivity checks are disabled: `decompressor` makes no callbacks, so accesses to it cannot
  // overlap.
  @exclusivity(unchecked) private var decompressor = Decompressor(.gzip, isLenient: false)

  package init() {}

  /// Returns the next chunk of decompressed data, or nil if the input is exhausted and more is needed.
  ///
  /// - Parameter offset: the read offset in `input`, which this call advances. Pass the same input until the result is
  ///   nil.
  package func next(in input: Span<UInt8>, at offset: inout Int) throws(GzipError) -> [UInt8]? {
    // The decompressor returns a view of its own buffer, which its next call overwrites, so the chunk is copied.
    try input.withUnsafeBytes { input throws(GzipError) in try decompressor.next(input, at: &offset).map { Array($0) } }
  }

  /// Signals the end of the input. Throws if the stream is incomplete.
  package func end() throws(GzipError) { try decompressor.end() }
}
