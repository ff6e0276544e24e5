import Digests
import Flags
import Glibc
import JSON
import Net
import Testing

@testable import Ignareo

@Suite("A node with --python", .timeLimit(.minutes(2))) struct PythonNodeTests {
  /// The interpreter is a shell, so that the code can be text instead of an archive.
  private func types(isLocal: Bool = false, idleLifetime: Duration? = nil) throws -> TaskTypes {
    var configuration = NodeConfiguration()
    let flags = try FlagScanner(NodeConfiguration.declarations).scan(["--python-interpreter=/bin/sh"]) { _ in nil }
    configuration.python = try PythonSettings(flags, isLocal: isLocal)
    if let idleLifetime { configuration.python?.idleLifetime = idleLifetime }
    var types = TaskTypes.builtIn
    try types.addTypes(of: configuration)
    return types
  }

  private static func program(_ version: Int) -> String {
    #"""
    echo '{"hello":{}}'
    while IFS='"' read -r _ _ _ id _; do echo "{\"id\":\"$id\",\"value\":\"\#(version) $1 $2\"}"; done
    """#
  }

  @Test("code is stored under its hash, and each version runs in its own process")
  func versions() async throws {
    try await withNode(types: try types()) { node async throws in
      for version in [1, 2] {
        let code = Self.program(version)
        let type = "application/octet-stream"
        let hash = Digest.sha256(Array(code.utf8))
        let task = #"{"task":"python.call","args":{"code":"\#(hash)","engine":"gevent","function":"it's; $x"}}"#
        #expect(try await node.ask("POST", "/tasks", task).json.text.contains("has not received the task's code"))
        #expect(try await node.ask("PUT", "/code/\(hash)", "other", type: type).status == 400)
        #expect(try await node.ask("GET", "/code/\(hash)").status == 404)
        #expect(try await node.ask("PUT", "/code/\(hash)", code, type: type).status == 204)
        #expect(try await node.ask("GET", "/code/\(hash)").status == 204)
        let result = try await node.ask("POST", "/tasks?wait=60", task).json
        #expect(result.at(pointer: "/tasks/0/value")?.string == "\(version) gevent it's; $x")
      }
      let escape = #"{"task":"python.call","args":{"code":"../../etc/passwd"}}"#
      #expect(try await node.ask("POST", "/tasks", escape).json.text.contains("must be a SHA-256"))
    }
  }

  @Test("idle processes are stopped, except those that run a local cluster's latest code", arguments: [false, true])
  func idleProcesses(isLocal: Bool) async throws {
    try await withNode(types: try types(isLocal: isLocal, idleLifetime: .zero)) { node async throws in
      func process(of version: Int) async throws -> pid_t {
        let code = Self.program(version).replacing("$1 $2", with: "$$")
        let hash = Digest.sha256(Array(code.utf8))
        _ = try await node.ask("PUT", "/code/\(hash)", code, type: "application/octet-stream")
        let task = #"{"task":"python.call","args":{"code":"\#(hash)"}}"#
        let value = try await node.ask("POST", "/tasks?wait=60", task).json.at(pointer: "/tasks/0/value")
        return try #require(value?.string?.split(separator: " ").last.flatMap { pid_t($0) })
      }
      let old = try await process(of: 1)
      let latest = try await process(of: 2)
      try await eventually(node.loop, "idle processes end") { kill(old, 0) != 0 && (isLocal || kill(latest, 0) != 0) }
      #expect((try await process(of: 2) == latest) == isLocal)
    }
  }

  @Test("--python requires a secured node")
  func unsecured() {
    let error = #expect(throws: UsageError.self) { try NodeConfiguration.parse(["--python"]) }
    #expect(error?.text.contains("add --secure") == true)
  }
}
