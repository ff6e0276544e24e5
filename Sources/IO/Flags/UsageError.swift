/// An invalid command line or environment variable, with a message that names the flag and the problem.
package struct UsageError: Error, Equatable, CustomStringConvertible {
  /// The status that the program exits with after printing `text` to standard error.
  package static let exitStatus: Int32 = 2

  package let text: String

  package init(_ text: String) { self.text = text }

  /// Creates an error with the message `ORIGIN: REASON`.
  ///
  /// - Parameter origin: the source of the invalid value: a flag, as in `flag --join`, or an environment variable, as
  ///   in `IGNAREO_JOIN`.
  package init(origin: String, reason: String) { text = "\(origin): \(reason)" }

  package var description: String { text }
}
