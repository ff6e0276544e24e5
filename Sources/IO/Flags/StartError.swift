import Glibc
package import HTTP
package import Loop

/// An error that prevents the process from starting. `text` is a one-line message that gives the cause and the remedy.
/// `exitStatus` is the status that the process exits with.
package struct StartError: Error, Equatable, CustomStringConvertible {
  package let text: String
  package let exitStatus: Int32

  package init(_ text: String, exitStatus: Int32 = 1) {
    self.text = text
    self.exitStatus = exitStatus
  }

  package init(_ error: UsageError) { self.init(error.text, exitStatus: UsageError.exitStatus) }

  /// Creates the error for a listen address that could not be resolved or bound.
  ///
  /// - Parameter flag: the flag that gave the address, such as `--http` or `--gossip`.
  package init(flag: String, authority: Authority, because error: LoopError) {
    let cause = error.errno == 0 ? "\(error)" : LoopError.text(of: error.errno)
    let remedy =
      switch error.code {
      case .addressInUse:
        "`ss -ltnp 'sport = :\(authority.port)'` shows which process holds it; "
          + "\(flag) \(Authority(host: authority.host, port: 0)) takes a free port"
      case .badAddress where error.errno == EACCES:
        "ports below 1024 require root; choose a higher one with \(flag)"
      case .badAddress, .unresolved:
        "\(flag) needs an address of this machine (`ip addr` lists them)"
      case .exhausted: "raise the limit of open files (`ulimit -n`)"
      default: "choose another address with \(flag)"
      }
    self.init("cannot listen on \(authority): \(cause); \(remedy)")
  }

  package var description: String { text }
}
