import Certificates
import Foundation
import HTTP
import Loop
import Testing

@testable import Net

@Suite("HTTP client over HTTP/2")
struct ClientHTTP2Tests {
  @Test("the client uses HTTP/2 when the server offers it, and many requests share one connection")
  func multiplexed() async throws {
    let server = try Nginx()
    try await withClient { client in
      var done: Int = 0
      var versions: Set<String> = []
      var bodies: Set<String> = []
      for number in 0..<50 {
        var request = HTTPClientRequest("https://localhost:\(server.port)/\(number)")
        request.verifiesTLS = false
        request.version = .http2
        var body: [UInt8] = []
        client.start(
          request, onHead: { versions.insert($0.httpVersion) }, onBody: { body += $0 },
          onEnd: { _ in
            done += 1
            bodies.insert(String(decoding: body, as: UTF8.self))
          })
      }
      try await eventually("all are answered") { done == 50 }
      #expect(versions == ["2"] && bodies == Set((0..<50).map { "you asked for /\($0)" }))
      #expect(client.connectionCounts == (1, 1) && client.statistics.builtIn.opened == 0)
    }
  }

  @Test("POSTs succeed even though the server closes each connection after 20 requests")
  func recycledConnections() async throws {
    let server = try Nginx(requestsPerConnection: 20)
    try await withClient { client in
      var results: [Result<HTTPClientTiming, HTTPClientError>] = []
      func post() {
        var request = HTTPClientRequest("https://localhost:\(server.port)/", method: "POST", body: .bytes([1]))
        request.verifiesTLS = false
        request.version = .http2
        client.start(request, onBody: { _ in }) {
          results.append($0)
          if results.count + client.transferCount < 600 { post() }
        }
      }
      for _ in 0..<50 { post() }
      try await eventually("all have ended") { results.count == 600 }
      // No request is lost, because nginx's GOAWAY frame identifies the unprocessed requests, and nginx keeps reading
      // until the client closes the connection too.
      let lost = results.compactMap { if case .failure(let error) = $0 { error } else { nil } }
      #expect(lost.isEmpty)
    }
  }

  @Test("a request that asks for HTTP/1.1 uses it, even if the server offers HTTP/2")
  func version1() async throws {
    let server = try Nginx()
    try await withClient { client async throws in
      var request = HTTPClientRequest("https://localhost:\(server.port)/x")
      request.verifiesTLS = false
      request.version = .http1
      #expect(try await client.fetch(request).httpVersion == "1.1")
    }
  }

  /// Runs `body` on the loop of a new client.
  private func withClient(_ body: @escaping @Sendable (HTTPClient) async throws -> Void) async throws {
    let loop = try EventLoop.start(name: "client-test")
    defer { loop.stop() }
    try await loop.spawn {
      let client = HTTPClient(loop: loop)
      defer { client.close() }
      try await body(client)
    }.value
  }
}

/// An nginx process that serves HTTP/2 over TLS. It is killed when this object is deinitialized.
private final class Nginx: @unchecked Sendable {
  // Guarded by: nothing changes after `init`.
  private(set) var port: UInt16 = 0
  private var process = Process()
  private let files: TestCertificate

  init(requestsPerConnection: Int = 1000) throws {
    files = try TestCertificate()
    // nginx cannot pick a free port itself, and a port that was just free may be taken again, so try several times.
    for _ in 0..<5 {
      port = try Self.freePort()
      process = try Self.start(on: port, files, requestsPerConnection)
      if Self.waitUntilListening(port, process) { return }
    }
    Issue.record("nginx does not start")
  }

  private static func start(
    on port: UInt16, _ files: TestCertificate, _ requestsPerConnection: Int
  ) throws -> Process {
    let directory = files.directory.path
    let text = """
      daemon off; worker_processes 1; master_process off; pid \(directory)/pid; error_log \(directory)/error.log;
      events { worker_connections 256; }
      http {
        access_log off; keepalive_requests \(requestsPerConnection);
        client_body_temp_path \(directory)/body; proxy_temp_path \(directory)/proxy;
        fastcgi_temp_path \(directory)/fastcgi; uwsgi_temp_path \(directory)/uwsgi; scgi_temp_path \(directory)/scgi;
        server {
          listen 127.0.0.1:\(port) ssl http2; ssl_certificate \(files.certificate); ssl_certificate_key \(files.key);
          location / { default_type text/plain; return 200 "you asked for $request_uri"; }
        }
      }
      """
    let configuration = files.directory.appendingPathComponent("nginx.conf")
    try text.write(to: configuration, atomically: true, encoding: .utf8)
    let process = Process()
    process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
    process.arguments = [
      "PATH=/usr/sbin:/usr/bin:/bin", "nginx", "-e", "\(directory)/error.log", "-c", configuration.path,
    ]
    process.standardError = FileHandle.nullDevice
    try process.run()
    return process
  }

  private static func freePort() throws -> UInt16 {
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    defer { close(descriptor) }
    return try withAddress(0) { address, length in
      var size = length
      try #require(bind(descriptor, address, length) == 0 && getsockname(descriptor, address, &size) == 0)
      return address.withMemoryRebound(to: sockaddr_in.self, capacity: 1) { UInt16(bigEndian: $0.pointee.sin_port) }
    }
  }

  private static func waitUntilListening(_ port: UInt16, _ process: Process) -> Bool {
    while process.isRunning {
      let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
      defer { close(descriptor) }
      if withAddress(port, { connect(descriptor, $0, $1) }) == 0 { return true }
      usleep(2_000)
    }
    return false
  }

  private static func withAddress<Value>(
    _ port: UInt16, _ body: (UnsafeMutablePointer<sockaddr>, socklen_t) throws -> Value
  ) rethrows -> Value {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
    return try withUnsafeMutablePointer(to: &address) {
      try $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        try body($0, socklen_t(MemoryLayout<sockaddr_in>.size))
      }
    }
  }

  deinit {
    // Do not wait for the process. Foundation's `waitUntilExit` can miss the exit and then spin forever.
    kill(process.processIdentifier, SIGKILL)
  }
}
