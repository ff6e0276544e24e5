import Foundation
import Gossip
import HTTP
import Loop
import Testing

/// A local gossip cluster for one interop test. It mixes Ignareo members ("ours") with peers that run HashiCorp's
/// memberlist ("theirs"). A failure is reported with every member's output, because one side's log rarely shows which
/// side is wrong.
final class Scene: Sendable {
  /// The members that the test has started.
  private struct Members {
    var outputs: [(name: String, text: @Sendable () -> String)] = []
    var cleanups: [@Sendable () async -> Void] = []
  }

  /// The number of trailing output lines that a failure report shows for each member.
  private static let maxReportedLines = 60

  private let members = Lock(Members())
  let directory: URL

  private init() throws {
    directory = FileManager.default.temporaryDirectory.appending(path: "ignareo-interop-\(UUID())")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
  }

  /// Runs a test body in a new cluster, stops all remaining members, and records an issue if the body threw.
  static func play(_ body: (Scene) async throws -> Void) async throws {
    if let failure = try await outcome(of: body) { Issue.record("\(failure)") }
  }

  /// - Returns: the error that the body threw, followed by every member's output, or nil if the body succeeded.
  static func outcome(of body: (Scene) async throws -> Void) async throws -> String? {
    let scene = try Scene()
    var failure: String?
    do { try await body(scene) } catch { failure = "\(error)\n\(scene.transcript)" }
    for cleanup in scene.members.withLock({ $0.cleanups }) { await cleanup() }
    try FileManager.default.removeItem(at: scene.directory)
    return failure
  }

  /// Starts an Ignareo gossip member inside the test process.
  func ours(
    _ name: String, join: Authority? = nil, key: [UInt8]? = nil, compresses: Bool = false, label: String = ""
  ) async throws -> OurMember {
    let member = try await OurMember.start(
      name, join: join, keyFile: try key.map { try keyFile(name, $0) }, compresses: compresses, label: label)
    add(name, { member.lines.text }) { await member.kill() }
    return member
  }

  /// Starts an Ignareo node or coordinator as a separate process.
  func process(
    _ name: String, role: String = "node", join: Authority? = nil, key: [UInt8]? = nil, profile: String = "local"
  ) async throws -> OurProcess {
    var arguments = [role, "--name", name, "--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--profile", profile]
    if let join { arguments += ["--join", "\(join)"] }
    if let key { arguments += ["--gossip-key-file", try keyFile(name, key)] }
    if role == "coordinator" { arguments += ["--data", directory.appending(path: name).path] }
    let process = try OurProcess(arguments)
    add(name, { process.errors }) { process.kill9() }
    try await process.waitUntilReady()
    return process
  }

  /// Starts a real memberlist peer. `more` holds additional command-line arguments.
  func theirs(
    _ name: String, join: Authority? = nil, key: [UInt8]? = nil, at gossip: Authority? = nil, more: [String] = []
  ) async throws -> Peer {
    let peer = try Peer(name, join: join, key: key, at: gossip, extraArguments: more)
    add(name, { peer.transcript }) { peer.kill9() }
    try await peer.waitForEvent("is ready") { $0.kind == "ready" }
    return peer
  }

  /// Registers a member, with closures that return its output and stop it.
  func add(_ name: String, _ text: @escaping @Sendable () -> String, _ cleanup: @escaping @Sendable () async -> Void) {
    members.withLock {
      $0.outputs.append((name, text))
      $0.cleanups.append(cleanup)
    }
  }

  func keyFile(_ name: String, _ key: [UInt8]) throws -> String {
    let file = directory.appending(path: "\(name).key").path
    try Data(GossipKey(bytes: key)!.base64.utf8).write(to: URL(filePath: file))
    return file
  }

  private var transcript: String {
    members.withLock { $0.outputs }.map { name, text in
      let lines = text().split(separator: "\n")
      return "--- \(name)\n" + lines.suffix(Self.maxReportedLines).map { "\($0)\n" }.joined()
    }.joined()
  }
}

/// An error for an expectation that a test did not see fulfilled.
struct UnmetExpectation: Error, CustomStringConvertible {
  let description: String
  init(_ description: String) { self.description = description }
}

/// Polls until the condition holds, and throws the given message after 60 seconds. The timeout only prevents a hang and
/// is not an assertion about timing.
func eventually(_ message: @autoclosure () async -> String, _ holds: () async throws -> Bool) async throws {
  let deadline = ContinuousClock.now + .seconds(60)
  while ContinuousClock.now < deadline {
    if try await holds() { return }
    try await Task.sleep(for: .milliseconds(20))
  }
  // In a busy process the last sleep may have run far past the deadline, so check once more.
  guard try await holds() else { throw UnmetExpectation(await message()) }
}
