/// A validation error in a flow (a task that runs a scripted sequence of HTTP requests), found before any request is
/// sent.
package struct FlowRefusal: Error, Equatable, Sendable {
  /// The JSON pointer (RFC 6901) of the invalid step within the flow's arguments. It can also be `/vars`, `/return`, or
  /// empty for the flow as a whole.
  package let pointer: String
  /// The error message, which begins with the pointer of the specific field that is invalid.
  package let message: String

  package init(pointer: String, message: String) {
    self.pointer = pointer
    self.message = message
  }
}
