import Foundation
import HTTP
import JSON
import Loop

/// A child process that runs the built `ignareo` executable, as a coordinator, a node or a CLI command.
final class OurProcess: Sendable {
  private let process = Process()
  private let output = PeerOutput()
  private let log = PeerOutput()
  private let readyLine = Lock<JSONValue?>(nil)

  /// The `ignareo` executable, which is in the same directory as the test executable.
  private static let file = URL(filePath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
    .appending(path: "ignareo")

  init(_ arguments: [String]) throws {
    process.executableURL = Self.file
    process.arguments = arguments
    process.standardInput = FileHandle.nullDevice
    process.standardOutput = output.pipe
    process.standardError = log.pipe
    try process.run()
  }

  deinit { kill9() }

  /// Waits for the JSON line that a coordinator or node prints when it is ready.
  func waitUntilReady() async throws {
    try await eventually("it should be ready; it says \(errors)") {
      guard let line = output.events.first else { return false }
      readyLine.withLock { $0 = line.json }
      return true
    }
  }

  var gossip: Authority { authority("gossip") }
  var http: Authority { authority("http") }
  var errors: String { log.text }

  private func authority(_ key: String) -> Authority {
    let text = readyLine.withLock { $0 }?[key]?.string ?? ""
    return Authority(text) ?? Authority(host: "127.0.0.1", port: 1)
  }

  /// Runs a CLI command and waits for it to exit. Its output goes to files, because another child process started in
  /// the meantime could inherit a pipe and hold it open.
  static func command(_ arguments: [String]) async throws -> (status: Int32, output: String, errors: String) {
    let files = ["out", "err"].map {
      FileManager.default.temporaryDirectory.appending(path: "ignareo-command-\(UUID())-\($0)")
    }
    defer { for file in files { try? FileManager.default.removeItem(at: file) } }
    let process = Process()
    process.executableURL = file
    process.arguments = arguments
    process.standardInput = FileHandle.nullDevice
    for file in files { try Data().write(to: file) }
    process.standardOutput = try FileHandle(forWritingTo: files[0])
    process.standardError = try FileHandle(forWritingTo: files[1])
    try process.run()
    try await eventually("\(arguments) should end") { !process.isRunning }
    let texts = try files.map { try String(contentsOf: $0, encoding: .utf8) }
    return (process.terminationStatus, texts[0], texts[1])
  }

  /// The state of each member by name, as reported by this process's `GET /nodes`.
  func states() async throws -> [String: String] {
    let result = try await Self.command(["nodes", "--json", "--coordinator", "http://\(http)"])
    guard result.status == 0 else { return [:] }
    let nodes = try JSONValue.parse(result.output)["nodes"]?.elements ?? []
    return Dictionary(uniqueKeysWithValues: nodes.map { ($0["name"]?.string ?? "", $0["state"]?.string ?? "") })
  }

  func stop() { process.terminate() }

  /// Waits for the process to end. Returns its exit status, or the number of the signal that ended it.
  func exitStatus() async throws -> Int32 {
    try await eventually("it should end; it says \(errors)") { !process.isRunning }
    return process.terminationStatus
  }

  func kill9() { if process.isRunning { kill(process.processIdentifier, SIGKILL) } }
}
