/// Who has a TCP port of this machine, as the kernel tells: proc(5), `/proc/net/tcp`.
package enum PortUse {
  /// The states of a socket that takes connections, and of one that takes datagrams from anybody.
  private static let listening = ["0A", "07"]

  /// Whether a process listens on the port, for connections or datagrams, and not only an outgoing connection has it.
  /// True also where the kernel does not say. Blocks: a busy machine has ever so many connections.
  package static func hasListener(_ port: UInt16, datagrams: Bool = false) -> Bool {
    let tables = (["tcp", "tcp6"] + (datagrams ? ["udp", "udp6"] : [])).compactMap {
      (try? File.contents(at: "/proc/self/net/\($0)", limit: 64 << 20)).map { String(decoding: $0, as: UTF8.self) }
    }
    return tables.isEmpty || tables.contains { listens($0, on: port) }
  }

  /// - Parameter table: a heading, then lines such as `0: 0100007F:1F0A 00000000:0000 0A …`: the own address and port,
  ///   the peer's, the state.
  static func listens(_ table: String, on port: UInt16) -> Bool {
    let digits = String(port, radix: 16, uppercase: true)
    let ending = ":" + String(repeating: "0", count: 4 - digits.count) + digits
    return table.split(separator: "\n").dropFirst().contains { line in
      let fields = line.split(separator: " ", maxSplits: 4)
      return fields.count > 3 && fields[1].hasSuffix(ending) && listening.contains(String(fields[3]))
    }
  }

  /// The command that keeps outgoing connections away from these ports, and from those that are reserved already: it
  /// replaces the list.
  package static func reservation(of ports: [Int], beside reserved: String) -> String {
    let all = reserved.split(whereSeparator: \.isWhitespace).map(String.init) + ports.map(String.init)
    return "sysctl -w net.ipv4.ip_local_reserved_ports=\(all.joined(separator: ","))"
  }

  /// Such as `7946-7947,55555`. Blocks.
  package static var reserved: String { File.text(at: "/proc/sys/net/ipv4/ip_local_reserved_ports") }
}
