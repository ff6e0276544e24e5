/// Why curl options cannot become a task. It quotes no value, which may be a credential.
package struct CurlError: Error {
  package let message: String

  package init(_ message: String) { self.message = message }
}
