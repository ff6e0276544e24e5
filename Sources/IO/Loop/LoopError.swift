import Glibc
package import TLS

/// An I/O error from the event loop or its sockets: the failed operation, an error category and the `errno` value.
package struct LoopError: Error, Sendable, CustomStringConvertible {
  package enum Code: String, Sendable {
    /// A resource such as file descriptors, memory, threads or local ports is exhausted.
    case exhausted
    /// The address is already in use (`EADDRINUSE`).
    case addressInUse = "address_in_use"
    /// The address is malformed, cannot be bound because it is not local, has an unsupported family, or is forbidden
    /// (`EACCES`).
    case badAddress = "bad_address"
    /// The host name has no address, or no name server responded.
    case unresolved
    /// The connection was refused, or there is no route to the host.
    case unreachable
    /// The operation timed out.
    case timeout
    /// The peer reset the connection, or the connection was already closed locally.
    case closed
    /// The TLS handshake failed, or a TLS protocol error occurred.
    case tls
    /// Any other system call error.
    case system
  }

  package let code: Code
  /// The operation that failed and its target, such as `bind 127.0.0.1:80`. If `tls` is set, this is the TLS failure's
  /// message instead.
  package let context: String
  /// The `errno` value, or 0 if the error did not come from a system call.
  package let errno: Int32
  /// The TLS failure, if `code` is `tls`.
  package let tls: TLSFailure?

  package init(_ code: Code, _ context: String, errno: Int32 = 0) {
    self.code = code
    self.context = context
    self.errno = errno
    tls = nil
  }

  init(_ failure: TLSFailure) {
    code = .tls
    context = failure.text
    errno = 0
    tls = failure
  }

  /// Creates an error whose `code` is derived from `errno`.
  package init(errno: Int32, _ context: String) {
    let code: Code =
      switch errno {
      case EMFILE, ENFILE, ENOMEM, ENOBUFS, EAGAIN: .exhausted
      case EADDRINUSE: .addressInUse
      case EADDRNOTAVAIL, EAFNOSUPPORT, EACCES: .badAddress
      case ECONNREFUSED, EHOSTUNREACH, ENETUNREACH, ENETDOWN: .unreachable
      case ETIMEDOUT: .timeout
      case ECONNRESET, EPIPE, ECONNABORTED, ENOTCONN: .closed
      default: .system
      }
    self.init(code, context, errno: errno)
  }

  package var description: String {
    tls?.text ?? (errno == 0 ? "\(context): \(code.rawValue)" : "\(context): \(Self.text(of: errno))")
  }

  /// Returns the `strerror` message for use mid-sentence: the first word is lowercased (`connection refused`) unless it
  /// is an acronym (`RPC struct is bad`). glibc's `strerror` is thread-safe since 2.32.
  package static func text(of errno: Int32) -> String {
    guard let message = strerror(errno) else { return "error \(errno)" }
    let text = String(cString: message)
    let isCapitalizedWord = text.dropFirst().first?.isLowercase == true
    return isCapitalizedWord ? text.prefix(1).lowercased() + text.dropFirst() : text
  }
}
