import Foundation
import JSON
import Testing

/// A local cluster started with `ignareo up`, with helpers that run CLI commands against it.
struct Cluster {
  /// The `ignareo up` process, which is the parent of the coordinator and the nodes.
  let up: Program
  /// The JSON line that `up` prints once the cluster is ready.
  let ready: JSONValue
  /// A temporary directory for the test's input and output files.
  let directory: URL

  /// Starts a cluster, passes it to `body`, and stops it afterward, even if `body` throws.
  static func run(
    nodes: Int = 3, environment: [String: String] = [:], _ body: (Cluster) async throws -> Void
  ) async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "ignareo-cluster-\(UUID())")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let up = try Program(["up", "--nodes", "\(nodes)", "--http-port", "0"], environment: environment)
    do {
      let cluster = Cluster(up: up, ready: try JSONValue.parse(try await up.firstLine()), directory: directory)
      try await body(cluster)
    } catch {
      up.send(SIGKILL)
      try await up.exitStatus()
      throw error
    }
    if Program.isRunning(Int(up.pid)) { up.send(SIGTERM) }
    try await up.exitStatus()
  }

  var url: String { ready["coordinator"]?.string ?? "" }

  /// A coordinator or node process that `up` started.
  struct Child {
    let role: String
    let name: String
    let pid: Int
  }

  var children: [Child] {
    (ready["children"]?.elements ?? []).map {
      Child(role: $0["role"]?.string ?? "", name: $0["name"]?.string ?? "", pid: $0["pid"]?.int ?? 0)
    }
  }

  /// Starts a command against this cluster.
  func start(_ arguments: [String], input: String = "") throws -> Program {
    try Program(arguments, environment: ["IGNAREO_COORDINATOR": url], input: input)
  }

  /// Runs a command and waits for it to exit.
  func command(_ arguments: [String], input: String = "") async throws -> (status: Int32, program: Program) {
    let program = try start(arguments, input: input)
    return (try await program.exitStatus(), program)
  }

  /// Runs a command with `--json` and returns its parsed output.
  func commandJSON(_ arguments: String...) async throws -> JSONValue {
    let (_, program) = try await command(arguments + ["--json"])
    return try JSONValue.parse(program.output)
  }

  /// Writes a file in the temporary directory and returns its path.
  func write(_ name: String, _ text: String) throws -> String {
    let file = directory.appending(path: name)
    try Data(text.utf8).write(to: file)
    return file.path
  }

  /// Parses an NDJSON file in the temporary directory.
  func read(_ name: String) throws -> [JSONValue] {
    try String(contentsOf: directory.appending(path: name), encoding: .utf8).split(separator: "\n")
      .map { try JSONValue.parse(String($0)) }
  }

  func path(_ name: String) -> String { directory.appending(path: name).path }
}

/// Returns NDJSON that repeats `task` on `count` lines.
func lines(_ count: Int, _ task: String) -> String { String(repeating: task + "\n", count: count) }
