import Clockwork
import Flags
import HTTP
import JSON
import Loop
import Messages

/// `ignareo drain`, which shuts down a node gracefully.
extension Command {
  static let drain = Command(
    "drain", "NODE", "drains a node: it finishes its running tasks, leaves the cluster and exits",
    examples: ["ignareo drain node-1", "ignareo drain node-1 --wait && ssh host-1 sudo reboot"],
    details: """
      NODE is a name from `ignareo nodes`, which also shows the progress. --coordinator accepts the HTTP address of \
      any member.
      Draining has the same effect as SIGTERM. To stop a coordinator, send it SIGTERM on its host.
      --wait says how many tasks the node waits for, and until when at most. Exit status 1 means that the node died, \
      or that tasks were lost with it. A task that runs again on another node is not lost.
      """,
    flags: ClusterClient.flags + [Flag("wait", .boolean, "return when the node has left", env: .ignored)]
  ) { flags in
    let name = try flags.operand("NODE")
    let waits = flags.has("wait")
    return try ClusterClient.run(flags) { client in
      guard !waits else { return try await DrainCommand.wait(for: name, client) }
      let response = try await DrainCommand.requestDrain(name, client)
      client.print(response, as: "\(Table.printable(name)) drains\n")
      return .success
    }
  }
}

/// Starts the drain of a node and, for `--wait`, polls the node's state until the drain ends.
///
/// A task is lost if the node leaves without reporting its result. A direct task is one that was submitted to the node
/// itself instead of through a coordinator.
enum DrainCommand {
  /// The interval is short because a node that restarts immediately is listed as `left` for only a second.
  private static let pollInterval = Duration.milliseconds(250)

  static func requestDrain(_ name: String, _ client: ClusterClient) async throws(Failure) -> JSONValue {
    try await client.fetchJSON("/nodes/\(PercentEncoding.encoded(name))/drain", method: "POST")
  }

  static func wait(for name: String, _ client: ClusterClient) async throws -> ExitCode {
    let path = "/nodes/\(PercentEncoding.encoded(name))"
    let serverStatus = try await client.fetchJSON("/status")
    let node = try await client.fetchJSON(path)
    guard serverStatus["name"]?.string != name || node["role"]?.string != "node" else {
      throw Failure(
        "\(client.base) is that node itself, and cannot report its own end; pass the coordinator's address",
        status: .usage)
    }
    var progress = DrainProgress(before: node)
    _ = try await requestDrain(name, client)
    let start = MonotonicClock.now
    var throttle = DrainWait.Throttle()
    while true {
      try await client.loop.sleep(for: pollInterval)
      let nodeStatus: JSONValue
      do throws(Failure) { nodeStatus = try await client.poll(path) } catch {
        guard error.code == "no_member" else { throw error }
        throw Failure(
          "\(Table.printable(name)) is no longer listed, as after a restart of the coordinator, so how its drain "
            + "ended is not known. Its log has the event `stopped` if it has left")
      }
      if let wait = DrainWait(nodeStatus[DrainWait.name]), throttle.admits(wait, at: MonotonicClock.now) {
        Terminal.say("ignareo drain: \(Table.printable(name)) is \(wait.text)")
      }
      guard let outcome = progress.update(nodeStatus, elapsed: MonotonicClock.now - start) else { continue }
      if client.wantsJSON { Terminal.write(summary(outcome, of: name, progress).line) }
      try check(outcome, of: Table.printable(name), progress)
      if !client.wantsJSON { Terminal.write("\(Table.printable(name)) has left\n") }
      if progress.lostBatchTasks == nil {
        Terminal.say(
          "ignareo drain: \(client.base) cannot tell whether tasks of batches were lost; that needs the address of "
            + "the active coordinator")
      }
      return .success
    }
  }

  private static func summary(_ outcome: DrainProgress.Outcome, of name: String, _ progress: DrainProgress) -> JSONValue
  {
    .object {
      $0.member("name", name)
      $0.member("status", "\(outcome)")
      // Report lost tasks only after a clean exit, because the coordinator determines the outcome of a crashed node's
      // tasks later.
      guard outcome == .left else { return }
      $0.member("lost_tasks", ifPresent: progress.lostBatchTasks)
      $0.member("lost_direct_tasks", progress.lostDirectTasks)
    }
  }

  /// Throws if the node did not leave the cluster cleanly, or if tasks were lost.
  private static func check(_ outcome: DrainProgress.Outcome, of node: String, _ progress: DrainProgress)
    throws(Failure)
  {
    guard outcome == .left else {
      throw Failure(
        "\(node) \(outcome) without leaving the cluster. See its log, "
          + "and `ignareo batches` for tasks that ended unknown"
      )
    }
    let losses = [
      (progress.lostBatchTasks ?? 0, "of batches, which `ignareo batches` counts as unknown"),
      (progress.lostDirectTasks, "registered with the node itself"),
    ]
    let texts = losses.filter { $0.0 > 0 }.map { "\(Quantity.counted($0, "task")) \($1)" }
    guard !texts.isEmpty else { return }
    throw Failure(
      "\(node) has left, but lost \(texts.joined(separator: ", and ")). A node without --drain-timeout lets "
        + "started tasks finish")
  }
}
