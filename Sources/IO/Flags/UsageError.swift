/// An invalid command line or environment variable, with a one-line message that names the flag and the problem.
package struct UsageError: Error, Equatable, CustomStringConvertible {
  /// The status that the program exits with after printing `text` to standard error.
  package static let exitStatus: Int32 = 2

  package let text: String

  package init(_ text: String) { self.text = text }

  /// Creates a message such as `flag --join: why`, or `IGNAREO_JOIN: why` for a value from the environment.
  package init(origin: String, reason: String) { text = "\(origin): \(reason)" }

  package var description: String { text }
}
