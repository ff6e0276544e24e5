import Flags
import Glibc
package import Gossip
import JSON
package import Loop

/// The one line that a process prints to standard output, once it can be used.
///
///     {"event":"ready","role":"node","name":"n1","http":"127.0.0.1:55568","gossip":"127.0.0.1:7946","pid":123}
package struct ReadyLine: Sendable {
  package let role: MemberRole
  package let name: String
  /// The bound addresses, with the ports that were picked where 0 was asked for.
  package let http: String
  package let gossip: String

  package init(role: MemberRole, name: String, http: String, gossip: String) {
    (self.role, self.name, self.http, self.gossip) = (role, name, http, gossip)
  }

  /// The line with its line break.
  package var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object { line in
      line.member("event", "ready")
      line.member("role", role.rawValue)
      line.member("name", name)
      line.member("http", http)
      line.member("gossip", gossip)
      line.member("pid", Int(getpid()))
    }
    writer.endLine()
    return writer.bytes
  }

  /// Writes the whole line at once, or as soon as there is room for it, and tells systemd where that has asked for it.
  package func write(log: Log) {
    ReadyNotice.send(socket: FlagScanner.environment("NOTIFY_SOCKET"), log: log)
    StandardOutput.write(bytes) {
      log.warning(
        "standard_output_unread", ["effect": "the ready line is pending; the member is serving", "try": ">/dev/null"])
    }
  }
}
