/// Reads gzip, RFC 1952, as a file or a submission must be: whole, and with nothing behind it but further members.
package final class GzipReader {
  /// The most that `next` gives at once.
  package static let pieceBytes = InflateMemory.textBytes

  // Unchecked: it calls nobody.
  @exclusivity(unchecked) private var unpacker = Unpacker(.gzip, isLenient: false)

  package init() {}

  /// The next piece of what the input holds; nil when all of it is used and more is needed.
  ///
  /// - Parameter place: where reading goes on. Hand the same input in until this gives nil.
  package func next(in input: Span<UInt8>, at place: inout Int) throws(GzipError) -> [UInt8]? {
    // Guarded by: the piece is copied before the next call.
    try input.withUnsafeBytes { input throws(GzipError) in try unpacker.next(input, at: &place).map { Array($0) } }
  }

  /// Says that the input has ended.
  package func end() throws(GzipError) { try unpacker.end() }
}
