import Clockwork
import Flags
import Glibc
import JSON
import Loop
import Net

extension Command {
  static let top = Command(
    "top", "", "shows a live view of the cluster: bottlenecks, batches and nodes",
    examples: ["ignareo top"],
    details: "Press q or Ctrl-C to quit. With --json or redirected output, it prints one snapshot.",
    flags: ClusterClient.flags
  ) { flags in
    try flags.expectOperands(atMost: 0)
    guard !flags.has(.json), Terminal.outputIsTerminal, Terminal.errorIsTerminal else {
      return try ClusterClient.show(flags, as: TopCommand.text, TopCommand.frame)
    }
    Signals.block([SIGINT, SIGTERM])
    return try ClusterClient.runUntilSignal(flags) { client in
      // Fetch the first frame before taking over the screen, so that an unreachable coordinator is reported as in any
      // other command.
      let first = try await TopCommand.frame(client)
      await TopScreen(client, first).run()
      return .success
    }
  }
}

/// Helpers for `ignareo top`. A frame is one JSON event of the coordinator's `/events` stream, which reports the state
/// of the cluster once per second.
enum TopCommand {
  /// Fetches the stream's first frame, which is a complete snapshot.
  static func frame(_ client: ClusterClient) async throws(Failure) -> JSONValue {
    var first: JSONValue?
    try await client.followCluster { frame in
      first = frame
      return false
    }
    guard let first else { throw Failure("\(client.base) closed the event stream", status: .unreachable) }
    return first
  }

  static func text(_ frame: JSONValue) -> String {
    var snapshot = ClusterSnapshot()
    snapshot.apply(frame)
    return TopPage(snapshot: snapshot).lines().map { $0 + "\n" }.joined()
  }
}

extension ClusterClient {
  /// Reads the server-sent events of `/events` and passes each frame to `onFrame`, until `onFrame` returns false.
  func followCluster(_ onFrame: @escaping (JSONValue) -> Bool) async throws(Failure) {
    var lines = LineSplitter()
    try await follow(
      "/events",
      while: { bytes in
        var isDone = false
        try? lines.feed(bytes) { line, _ in
          let label = Array("data: ".utf8)
          guard !isDone, line.starts(with: label), let frame = try? JSONValue.parse(line.dropFirst(label.count)) else {
            return
          }
          isDone = !onFrame(frame)
        }
        return !isDone
      })
  }
}
