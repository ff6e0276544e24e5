import Glibc
import Gossip
import JSON
import Loop
import Testing

@testable import Role

@Suite("The ready line") struct ReadyLineTests {
  @Test("the ready line is one JSON object on one line, even if the name needs escaping")
  func readyLine() throws {
    let line = ReadyLine(role: .node, name: "a\"b\\c", http: "127.0.0.1:1", gossip: "[::1]:2").bytes
    #expect(line.last == 0x0a && line.count { $0 == 0x0a } == 1)
    let value = try JSONValue.parse(line.dropLast())
    #expect(value["event"]?.string == "ready" && value["role"]?.string == "node")
    #expect(value["name"]?.string == "a\"b\\c" && value["gossip"]?.string == "[::1]:2")
    #expect(value["http"]?.string == "127.0.0.1:1" && (value["pid"]?.int ?? 0) > 0)
  }

  @Test(
    "READY=1 is sent to systemd's notification socket, whether it is a path or an abstract socket",
    arguments: ["/tmp/", "@"])
  func serviceManager(prefix: String) throws {
    let path = "\(prefix)ignareo-notify-\(getpid())"
    let manager = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
    defer {
      close(manager)
      unlink(path)
    }
    var address = sockaddr_un(sun_family: sa_family_t(AF_UNIX), sun_path: sockaddr_un().sun_path)
    let name = Array((prefix == "@" ? "\0" + path.dropFirst() : path).utf8)
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
    let bound = withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(manager, $0, socklen_t(2 + name.count)) }
    }
    try #require(bound == 0)

    ReadyNotification.send(socket: path, log: Log(level: .error, format: .text))
    var received = [UInt8](repeating: 0, count: 64)
    let count = recv(manager, &received, received.count, 0)
    try #require(count > 0)
    #expect(String(decoding: received.prefix(count), as: UTF8.self) == "READY=1")
  }
}
