import Foundation
import HTTP
import JSON
import Loop

/// A child process that runs a node of HashiCorp's memberlist library. It prints events as JSON lines and reads
/// commands from standard input.
final class Peer: Sendable {
  struct Event: Sendable {
    let json: JSONValue
    var kind: String { json["event"]?.string ?? "" }
    var name: String { json["name"]?.string ?? "" }
  }

  let name: String
  private let process = Process()
  private let input = Pipe()
  private let output = PeerOutput()
  private let log = PeerOutput()

  init(_ name: String, join: Authority?, key: [UInt8]?, at gossip: Authority?, extraArguments: [String]) throws {
    self.name = name
    process.executableURL = PeerProgram.binary
    let gossip = gossip ?? Authority(host: "127.0.0.1", port: 0)
    var arguments = ["-name", name, "-bind", gossip.host, "-port", "\(gossip.port)", "-profile", "local", "-verbose"]
    arguments += ["-meta", "from Go"] + extraArguments
    if let join { arguments += ["-join", "\(join)"] }
    if let key { arguments += ["-key", Self.hex(key)] }
    process.arguments = arguments
    process.standardOutput = output.pipe
    process.standardInput = input
    process.standardError = log.pipe
    try process.run()
  }

  deinit { kill9() }

  static func hex(_ bytes: [UInt8]) -> String {
    bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
  }

  var gossip: Authority {
    let ready = events.first { $0.kind == "ready" }?.json
    return Authority(host: ready?["addr"]?.string ?? "", port: UInt16(ready?["port"]?.int ?? 0))
  }

  var events: [Event] { output.events }

  /// The memberlist library's log, followed by the node's events.
  var transcript: String {
    // Tests poll the member list repeatedly, so include only the last `members` event.
    let shownEvents =
      output.events.filter { $0.kind != "members" } + (output.events.last { $0.kind == "members" }.map { [$0] } ?? [])
    return log.text + shownEvents.map { "\($0.json.text)\n" }.joined()
  }

  func send(_ command: String) throws { try input.fileHandleForWriting.write(contentsOf: Data("\(command)\n".utf8)) }

  func kill9() { if process.isRunning { kill(process.processIdentifier, SIGKILL) } }

  /// Waits until the node has printed an event that satisfies `condition`. `what` describes the event in the failure
  /// message.
  func waitForEvent(_ what: String, _ condition: (Event) -> Bool) async throws {
    try await eventually("\(name) \(what): it never said so") { events.contains(where: condition) }
  }

  /// Waits until the node lists exactly these members as alive.
  func waitForMembers(_ names: String...) async throws {
    var last: [String] = []
    try await eventually("\(name) should list \(names); it lists \(last)") {
      try send("members")
      try await Task.sleep(for: .milliseconds(50))
      let members = events.last { $0.kind == "members" }?.json["members"]?.elements ?? []
      last = members.compactMap { $0["name"]?.string }.sorted()
      return last == names.sorted()
    }
  }

  /// The names of the members that the node has reported as dead or left.
  var gone: [String] { events.filter { $0.kind == "leave" }.map(\.name) }
}

/// Collects one output stream of a child process as text, and parses its JSON lines as events.
final class PeerOutput: Sendable {
  private struct State {
    var text: [UInt8] = []
    var events: [Peer.Event] = []
    /// The bytes after the last newline.
    var partialLine: [UInt8] = []
  }

  let pipe = Pipe()
  private let state = Lock(State())

  /// Reads the pipe on a dedicated thread. Foundation's `readabilityHandler` is unsafe here. If a child of another test
  /// inherits the descriptor, the descriptor stays in Dispatch's epoll set and the test process crashes.
  init() {
    let handle = pipe.fileHandleForReading
    let state = state
    Thread.detachNewThread {
      while case let bytes = handle.availableData, !bytes.isEmpty { Self.append(bytes, to: state) }
    }
  }

  var events: [Peer.Event] { state.withLock { $0.events } }
  var text: String { state.withLock { String(decoding: $0.text, as: UTF8.self) } }

  private static func append(_ bytes: Data, to state: Lock<State>) {
    state.withLock { state in
      state.text += bytes
      state.partialLine += bytes
      while let end = state.partialLine.firstIndex(of: 0x0a) {
        if let json = try? JSONValue.parse(Array(state.partialLine[..<end])) {
          state.events.append(Peer.Event(json: json))
        }
        state.partialLine.removeSubrange(...end)
      }
    }
  }
}
