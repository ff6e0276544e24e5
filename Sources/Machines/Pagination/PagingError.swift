/// Why pagination cannot start or continue.
package struct PagingError: Error, Equatable {
  package let message: String

  init(_ message: String) { self.message = message }
}
