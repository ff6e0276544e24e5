import HTTP
import JSON
import Messages

/// Parses the method and the headers from a task's arguments. Anything that HTTP cannot carry is rejected before a
/// request is sent.
package enum HTTPFields {
  /// How the HTTP client treats a header that the user sets: it sends the header, drops it as redundant, or rejects it,
  /// because the client itself controls message framing and connection reuse.
  package enum Role { case sent, implied, managedByClient }

  package static func role(of name: String, _ value: String) -> Role {
    switch name.lowercased() {
    // `Connection: keep-alive` is accepted because users copy it from browsers.
    case "connection": value.lowercased() == "keep-alive" ? .implied : .managedByClient
    case "content-length", "transfer-encoding": .managedByClient
    default: .sent
    }
  }

  static func method(_ argument: Argument) throws(ArgumentError) -> String {
    let method = try argument.string()
    guard HTTPHeaders.isValidName(method), method.utf8.count <= 32 else {
      throw argument.invalid("must be a method such as GET")
    }
    guard method.uppercased() != "CONNECT" else {
      throw argument.invalid("must not be CONNECT; use /proxy to tunnel through another host")
    }
    return method.uppercased()
  }

  /// Parses an object of strings. A list sends the header several times, and null omits it.
  static func headers(_ argument: Argument) throws(ArgumentError) -> HTTPHeaders {
    var headers = HTTPHeaders()
    for (name, argument) in try argument.members() where !argument.value.isNull {
      guard HTTPHeaders.isValidName(name) else {
        throw argument.invalid("is not a valid header name" + (name.hasPrefix(":") ? pseudoHeaderHint : ""))
      }
      let values = argument.value.kind == .array ? try argument.elements() : [argument]
      headers.remove(name)
      for value in values {
        let text = try text(value)
        switch role(of: name, text) {
        case .sent: headers.add(name, text)
        case .implied: break
        case .managedByClient: throw argument.invalid("is managed by the HTTP client and cannot be set")
        }
      }
    }
    return headers
  }

  private static let pseudoHeaderHint = ": it is an HTTP/2 pseudo-header; remove it"

  private static func text(_ argument: Argument) throws(ArgumentError) -> String {
    if argument.value.kind == .number { return argument.value.text }
    let text = try argument.string()
    guard HTTPHeaders.isValidValue(text) else {
      throw argument.invalid("must not contain control characters")
    }
    return text
  }
}
