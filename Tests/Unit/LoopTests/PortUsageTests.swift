import Testing

@testable import Loop

@Suite("Detecting listeners on a port") struct PortUsageTests {
  private static let table = """
      sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
       0: 0100007F:1F0A 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100 0 0 10 0
       1: 0100007F:D431 0100007F:1F0A 01 00000000:00000000 00:00000000 00000000     0        0 2 1 0 20 4 30 10 -1
    """

  @Test("a listening socket is distinguished from an outgoing connection")
  func table() {
    #expect(PortUsage.listens(Self.table, on: 0x1f0a))
    #expect(!PortUsage.listens(Self.table, on: 0xd431))
    #expect(!PortUsage.listens(Self.table, on: 0x0a))
    let datagrams = "  sl  local_address\n 7: 00000000:1F0B 00000000:0000 07 00000000:00000000"
    #expect(PortUsage.listens(datagrams, on: 0x1f0b))
  }

  @Test("a real listener is found in the kernel's socket table")
  func kernel() async throws {
    let loop = try EventLoop.start(name: "ports")
    defer { loop.stop() }
    try await loop.spawn { () async throws -> Void in
      let listener = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { $0.close() }
      #expect(PortUsage.hasListener(listener.localAddress.port))
      listener.close()
    }.value
  }
}
