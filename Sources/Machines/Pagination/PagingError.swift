/// Why pagination cannot start or continue.
package struct PagingError: Error, Equatable, CustomStringConvertible {
  package let message: String
  package var description: String { message }

  init(_ message: String) { self.message = message }
}
