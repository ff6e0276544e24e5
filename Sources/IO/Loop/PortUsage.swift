/// Reports which local ports are listening or reserved, from `/proc/net/tcp` and related files (proc(5)).
package enum PortUsage {
  /// The state codes in the kernel's socket tables that count as listening: `0A` for a listening TCP socket and `07`
  /// for an unconnected UDP socket.
  private static let listeningStates = ["0A", "07"]

  /// Returns whether a socket listens on `port`. An outgoing connection that uses it as its source port does not count.
  /// Unconnected UDP sockets count if `includingUDP` is set. Returns true if none of the socket tables can be read.
  ///
  /// This call blocks, and can be slow because the tables of a busy machine are large.
  package static func hasListener(_ port: UInt16, includingUDP: Bool = false) -> Bool {
    let tables = (["tcp", "tcp6"] + (includingUDP ? ["udp", "udp6"] : [])).compactMap {
      (try? File.contents(at: "/proc/self/net/\($0)", limit: 64 << 20)).map { String(decoding: $0, as: UTF8.self) }
    }
    return tables.isEmpty || tables.contains { listens($0, on: port) }
  }

  /// Returns whether a socket table has a listening socket on `port`.
  ///
  /// - Parameter table: a header line, then lines such as `0: 0100007F:1F0A 00000000:0000 0A …`, with the local address
  ///   and port, the remote address and port, and the state.
  static func listens(_ table: String, on port: UInt16) -> Bool {
    let digits = String(port, radix: 16, uppercase: true)
    let portSuffix = ":" + String(repeating: "0", count: 4 - digits.count) + digits
    return table.split(separator: "\n").dropFirst().contains { line in
      let fields = line.split(separator: " ", maxSplits: 4)
      return fields.count > 3 && fields[1].hasSuffix(portSuffix) && listeningStates.contains(String(fields[3]))
    }
  }

  /// Returns the `sysctl` command that excludes `ports` from ephemeral port allocation.
  ///
  /// - Parameter reservedPorts: the current value of `ip_local_reserved_ports`. The command replaces the whole list, so
  ///   it must include these ports too.
  package static func reservationCommand(of ports: [Int], keeping reservedPorts: String) -> String {
    let all = reservedPorts.split(whereSeparator: \.isWhitespace).map(String.init) + ports.map(String.init)
    return "sysctl -w net.ipv4.ip_local_reserved_ports=\(all.joined(separator: ","))"
  }

  /// The value of `ip_local_reserved_ports`, such as `7946-7947,55555`. Reading it blocks.
  package static var reservedPorts: String { File.text(at: "/proc/sys/net/ipv4/ip_local_reserved_ports") }
}
