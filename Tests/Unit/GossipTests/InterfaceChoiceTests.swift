import Loop
import Testing

@testable import Gossip

@Suite("The advertised address of a member bound to all interfaces") struct InterfaceChoiceTests {
  @Test(
    "a container bridge's address is advertised only if no other interface is suitable",
    arguments: [
      (["docker0 172.17.0.1", "br-3f2a9c81d0e4 172.18.0.1", "eth0 203.0.113.5", "br-lan 10.0.0.5"], "10.0.0.5"),
      (["lo 127.0.0.1", "docker0 172.17.0.1", "virbr0 192.168.122.1", "eth0 203.0.113.5"], "203.0.113.5"),
      (["eth0 169.254.1.1", "docker0 172.17.0.1", "cni0 10.42.0.1"], "172.17.0.1"),
      (["br0 192.168.1.2", "eth1 10.0.0.5"], "192.168.1.2"), (["eth0 fd00::1"], "127.0.0.1"),
    ])
  func interfaces(lines: [String], expected: String) throws {
    let interfaces = try lines.map { $0.split(separator: " ").map(String.init) }.map {
      (interface: $0[0], address: try #require(SocketAddress(ip: $0[1], port: 0)))
    }
    #expect(InterfaceChoice.best(of: interfaces, isIPv6: false).ip == expected)
  }
}
