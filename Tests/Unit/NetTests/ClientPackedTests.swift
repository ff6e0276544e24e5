import HTTP
import Loop
import Testing

@testable import Net

/// Tests of compressed responses that the HTTP/1.1 engine decompresses.
@Suite("HTTP client and compressed responses", .timeLimit(.minutes(1))) struct ClientPackedTests {
  /// One mebibyte of zeros, compressed with gzip.
  private static let zeros: [UInt8] =
    [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 0xed, 0xc1, 0x31, 1, 0, 0, 0, 0xc2, 0xa0, 0xf5, 0x4f, 0x6d, 8, 0x5f, 0xa0]
    + [UInt8](repeating: 0, count: 1_016) + [0x3e, 3, 0x1c, 0xea, 0x38, 0xa7, 0, 0, 0x10, 0]

  private func respond(_ body: [UInt8], _ coding: String = "gzip") -> [UInt8] {
    Array("HTTP/1.1 200 OK\r\nContent-Encoding: \(coding)\r\nContent-Length: \(body.count)\r\n\r\n".utf8) + body
  }

  @Test("a response with a 1000:1 compression ratio is delivered in bounded chunks, with and without pauses")
  func large() async throws {
    let members = 8
    let body = (0..<members).flatMap { _ in Self.zeros }
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in connection.tcp.write(respond(body)) }
      defer { server.close() }
      for pauses in [false, true] {
        var request = HTTPClientRequest(server.url())
        request.acceptsCompression = true
        var received = 0
        var largest = 0
        var result: Result<HTTPClientTiming, HTTPClientError>?
        var transfer: HTTPTransfer!
        transfer = client.start(
          request,
          onBody: {
            received = received + $0.count
            largest = max(largest, $0.count)
            guard pauses else { return }
            transfer.pause()
            loop.execute { [transfer] in transfer!.resume() }
          }, onEnd: { result = $0 })
        try await eventually(loop, "the end has come") { result != nil }
        #expect(throws: Never.self) { try result?.get() }
        #expect(received == members << 20 && largest <= 64 << 10)
      }
      #expect(client.own.opened == 1)
    }
  }

  @Test("the body size limit counts decompressed bytes, and a truncated gzip stream is a protocol error")
  func faults() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        connection.tcp.write(respond(request.target == "/torn" ? Array(Self.zeros.dropLast(40)) : Self.zeros))
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url("/large"))
      request.acceptsCompression = true
      request.maxBodyBytes = 1 << 20
      #expect(try await client.fetch(request).body.count == 1 << 20)
      request.maxBodyBytes = (1 << 20) - 1
      #expect(try await failure(of: request, on: client).code == .tooLarge)
      request = HTTPClientRequest(server.url("/torn"))
      request.acceptsCompression = true
      let error = try await failure(of: request, on: client)
      #expect(error.code == .protocolError && error.message.contains("is truncated"), "\(error)")
    }
  }
}
