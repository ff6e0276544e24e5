import DNS
import Foundation
import Testing

@testable import Loop

/// A name server on a loopback port. `h7.test` is 10.0.0.7, `mute.test` gets no response, and `b7.test` needs TCP.
private final class LocalNameServer: TCPConnectionDelegate {
  private var udp: UDPSocket?
  private var tcp: TCPListener?
  private(set) var sourcePorts: Set<UInt16> = []
  var address: SocketAddress { udp!.localAddress }

  init(_ loop: EventLoop) throws {
    // A port that is free for TCP may be in use for UDP, so retry until both can be bound.
    while udp == nil {
      tcp?.close()
      tcp = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { [unowned self] in
        $0.delegate = self
        $0.startReading()
      }
      udp = try? UDPSocket(loop: loop, address: tcp!.localAddress) { [unowned self] bytes, peer in
        let query = bytes.withUnsafeBufferPointer { Array($0) }
        sourcePorts.insert(peer.port)
        guard query[13] != UInt8(ascii: "m") else { return }
        udp?.send(Self.response(to: query, isTruncated: query[13] == UInt8(ascii: "b")), to: peer)
      }
    }
  }

  func close() {
    udp?.close()
    tcp?.close()
  }

  private static func response(to query: [UInt8], isTruncated: Bool) -> [UInt8] {
    var bytes = query
    bytes[2] = isTruncated ? 0x83 : 0x81
    bytes[3] = 0x80
    bytes[7] = 1
    let number = Int(String(decoding: query[14..<13 + Int(query[12])], as: UTF8.self)) ?? 0
    if !isTruncated {
      bytes += [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 10, 0, UInt8(number / 256), UInt8(number % 256)]
    }
    return bytes
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    let response = Self.response(to: bytes.withUnsafeBufferPointer { Array($0[2...]) }, isTruncated: false)
    connection.write([0, UInt8(response.count)] + response)
    connection.closeAfterFlush()
  }

  func connectionDrained(_ connection: TCPConnection) {}
  func connection(_ connection: TCPConnection, endedWith error: LoopError?) { connection.close() }
}

@Suite("The resolver on real sockets", .timeLimit(.minutes(1))) struct ResolverTests {
  private func withServer(_ body: @escaping @Sendable (Resolver, LocalNameServer) async -> Void) async throws {
    let loop = try EventLoop.start(name: "resolver-test")
    defer { loop.stop() }
    try await loop.spawn { () async throws -> Void in
      let server = try LocalNameServer(loop)
      defer { server.close() }
      await body(Resolver(loop: loop, nameServers: [server.address]), server)
    }.value
  }

  /// Returns each host's first address, or its error message.
  private func resolve(_ hosts: [String], by resolver: Resolver) async -> [String] {
    await withUnsafeContinuation { continuation in
      var texts = hosts
      var left = hosts.count
      for (index, host) in hosts.enumerated() {
        resolver.lookUp(host) { result in
          switch result {
          case .success(let response): texts[index] = response.addresses(port: 1)[0].ip
          case .failure(let error): texts[index] = error.context
          }
          left -= 1
          if left == 0 { continuation.resume(returning: texts) }
        }
      }
    }
  }

  @Test("thousands of names resolve correctly from varying source ports, and a canceled lookup never calls back")
  func many() async throws {
    try await withServer { resolver, server in
      let silent = resolver.lookUp("mute.test") { _ in }
      resolver.lookUp("h1.test") { _ in Issue.record("it was cancelled") }.cancel()
      let texts = await resolve((0..<2000).map { "h\($0).test" }, by: resolver)
      let expected: [String] = (0..<2000).map { (number: Int) in "10.0.\(number / 256).\(number % 256)" }
      #expect(texts == expected && server.sourcePorts.count > QuerySockets.maxDescriptors)
      silent.cancel()
    }
  }

  @Test("a truncated response is fetched over TCP")
  func truncation() async throws {
    try await withServer { resolver, _ in
      let texts = await resolve(["b1.test", "b2.test", "b3.test", "::1"], by: resolver)
      #expect(texts == ["10.0.0.1", "10.0.0.2", "10.0.0.3", "::1"])
    }
  }

  @Test("a stopped server fails lookups without a timeout")
  func stopped() async throws {
    try await withServer { resolver, server in
      server.close()
      let texts = await resolve((0..<600).map { "h\($0).test" }, by: resolver)
      #expect(texts.allSatisfy { $0.hasSuffix(".test: no name server is reachable; check /etc/resolv.conf") })
    }
  }

  @Test("the hosts file is read before the first lookup, and parsed again when it changes")
  func files() async throws {
    let root = NSTemporaryDirectory() + "/resolver-\(UUID())"
    try FileManager.default.createDirectory(atPath: root + "/etc", withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: root) }
    try "hosts: files".write(toFile: root + "/etc/nsswitch.conf", atomically: true, encoding: .utf8)
    let loop = try EventLoop.start(name: "resolver-test")
    let files = ResolverFiles(root: root)
    defer { loop.stop() }
    for ip in ["10.1.2.3", "2001:db8::1"] {
      try "\(ip) db".write(toFile: root + "/etc/hosts", atomically: true, encoding: .utf8)
      let resolver = Resolver(loop: loop, files: files, systemResolver: SystemResolver { _ in .success([]) })
      let texts = await loop.spawn { () async -> [String] in await resolve(["db", "other"], by: resolver) }.value
      #expect(texts == [ip, "resolve other: \(LookupFailure.noAddress)"])
    }
  }
}
