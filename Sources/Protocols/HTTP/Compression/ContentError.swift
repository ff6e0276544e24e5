/// Why an answer's body can be unpacked no further.
package struct ContentError: Error, Equatable, Sendable, CustomStringConvertible {
  /// Its offset counts the packed bytes.
  package let flaw: GzipError
  /// So many bytes of the body were handed out before.
  package let count: Int

  init(_ flaw: GzipError, after count: Int) { (self.flaw, self.count) = (flaw, count) }

  /// Whether it only ends too early. That is no fault of an answer that is a part of something (status 206).
  package var isCutOff: Bool { flaw.cause == .torn }

  package var description: String {
    "its body cannot be decompressed: \(flaw), after \(count) bytes of output"
  }
}
