import Flags
import Glibc
package import Gossip
import JSON
package import Loop

/// The single JSON line that a cluster member prints to standard output once it is ready to serve. The program that
/// started the member can wait for the line, and read the member's addresses from it.
///
///     {"event":"ready","role":"node","name":"n1","http":"127.0.0.1:55568","gossip":"127.0.0.1:7946","pid":123}
package struct ReadyLine: Sendable {
  package let role: MemberRole
  package let name: String
  /// The bound HTTP and gossip addresses, with the actual ports if port 0 was requested.
  package let http: String
  package let gossip: String

  package init(role: MemberRole, name: String, http: String, gossip: String) {
    self.role = role
    self.name = name
    self.http = http
    self.gossip = gossip
  }

  /// The encoded line, including the trailing newline.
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

  /// Notifies systemd if `NOTIFY_SOCKET` is set, and writes the whole line to standard output. If the write would
  /// block, for example on a full pipe, logs a warning and writes the line once standard output becomes writable.
  package func write(log: Log) {
    ReadyNotification.send(socket: FlagScanner.environment("NOTIFY_SOCKET"), log: log)
    StandardOutput.write(bytes) {
      log.warning(
        "standard_output_unread", ["effect": "the ready line is pending; the member is serving", "try": ">/dev/null"])
    }
  }
}
