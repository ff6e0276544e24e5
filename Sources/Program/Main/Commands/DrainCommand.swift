import Clockwork
import Flags
import HTTP
import JSON
import Loop

extension Command {
  static let drain = Command(
    "drain", "NODE", "drains a node: it finishes its running tasks, leaves the cluster and exits",
    examples: ["ignareo drain node-1", "ignareo drain node-1 --wait && ssh host-1 sudo reboot"],
    details: """
      NODE is a name from `ignareo nodes`, which also shows the progress. --coordinator accepts the HTTP address of \
      any member.
      Draining has the same effect as SIGTERM. To stop a coordinator, send it SIGTERM on its host.
      The node's --drain-timeout limits --wait. Exit status 1 means that the node died, or that tasks were lost with \
      it. A task that runs again on another node is not lost.
      """,
    flags: ClusterClient.flags + [Flag("wait", .toggle, "return when the node has left", isFromEnvironment: false)]
  ) { flags in
    let name = try flags.operand("NODE")
    let (wantsJSON, waits) = (flags.has("json"), flags.has("wait"))
    return try ClusterClient.run(flags) { client in
      guard !waits else { return try await DrainCommand.wait(for: name, client, wantsJSON: wantsJSON) }
      let answer = try await DrainCommand.ask(name, client)
      Terminal.write(wantsJSON ? answer.line : "\(Table.printable(name)) drains\n")
      return .well
    }
  }
}

enum DrainCommand {
  /// A node that restarts at once is listed as `left` for a second.
  private static let pollInterval = Duration.milliseconds(250)

  static func ask(_ name: String, _ client: ClusterClient) async throws(Failure) -> JSONValue {
    try await client.ask("/nodes/\(PercentEncoding.encoded(name))/drain", method: "POST")
  }

  static func wait(for name: String, _ client: ClusterClient, wantsJSON: Bool) async throws -> ExitCode {
    guard try await client.ask("/status")["name"]?.string != name else {
      throw Failure(
        "\(client.base) is that member itself, and cannot report its own end; pass the coordinator's address",
        status: .usage)
    }
    let path = "/nodes/\(PercentEncoding.encoded(name))"
    var progress = DrainProgress(before: try await client.ask(path))
    _ = try await ask(name, client)
    let start = MonotonicClock.now
    while true {
      try await client.loop.sleep(for: pollInterval)
      guard let end = progress.update(try await client.poll(path), elapsed: MonotonicClock.now - start) else {
        continue
      }
      return try report(end, of: name, lostTasks: progress.lostTasks, wantsJSON: wantsJSON)
    }
  }

  private static func report(
    _ end: DrainProgress.End, of name: String, lostTasks: Int?, wantsJSON: Bool
  ) throws(Failure) -> ExitCode {
    let node = Table.printable(name)
    let summary = JSONValue.object {
      $0.member("name", name)
      $0.member("status", "\(end)")
      $0.member("lost_tasks", ifPresent: lostTasks)
    }
    if wantsJSON { Terminal.write(summary.line) }
    guard end != .died else {
      throw Failure("\(node) died before it had left. See its log, and `ignareo batches` for the tasks that it ran")
    }
    if let lostTasks, lostTasks > 0 {
      throw Failure(
        "\(node) has \(end), but lost \(Quantity.counted(lostTasks, "task")) that may have executed. "
          + "`ignareo batches` shows the affected batches. To give tasks more time, raise the node's --drain-timeout")
    }
    if !wantsJSON { Terminal.write("\(node) has \(end)\n") }
    if end == .restarted { Terminal.say("ignareo drain: \(node) was not seen to leave, so it may have crashed") }
    if lostTasks == nil {
      Terminal.say("ignareo drain: whether tasks were lost is not known; only a current coordinator counts them")
    }
    return .well
  }
}
