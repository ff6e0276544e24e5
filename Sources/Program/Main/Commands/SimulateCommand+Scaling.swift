import Clockwork
import Flags
import Glibc
import JSON
import Simulation

/// The scaling benchmark of `ignareo simulate`, which measures the coordinator's CPU time per task with a given number
/// of simulated nodes.
extension SimulateCommand {
  static func showScaling(_ flags: ScannedFlags) throws -> ExitCode {
    try rejectFlags(["members", "lifeguard"], of: "membership", flags)
    for name in ["seed", "runs", "trace"] where flags.has(name) {
      throw flags.error(name, "\(DispatchScaling.scenario) is a benchmark: its runs are not reproducible")
    }
    let nodes = try flags["nodes", .integer(in: DispatchScaling.sizes)] ?? 5
    // `--beside` is the assumed extra cost per task, in microseconds, of work that is not simulated: sockets, HTTP and
    // JSON.
    let overheadText = flags.text("beside") ?? "0"
    guard let overheadMicroseconds = Double(overheadText), (0...1_000).contains(overheadMicroseconds) else {
      throw flags.error("beside", "'\(overheadText)' is not a number from 0 to 1000, such as 1.8")
    }
    let statistics = DispatchScaling.run(
      nodes: nodes, overheadPerTask: .nanoseconds(Int64(overheadMicroseconds * 1_000))
    ) { threadTime() }
    Terminal.write(flags.has("json") ? statistics.jsonLine : Array(statistics.text.utf8))
    return .success
  }

  /// Returns the CPU time that the current thread has used.
  private static func threadTime() -> Duration {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return .seconds(Int64(time.tv_sec)) + .nanoseconds(Int64(time.tv_nsec))
  }
}

/// Formats the measurements of the scaling benchmark as JSON or text.
///
/// `offered` is the nodes' combined capacity in tasks per second. `scheduling`, `reports` and `writing` are the CPU
/// times for scheduling, for handling load reports and for encoding journal records. `lag` is how long events waited
/// for the coordinator, and `probe` is the latency of a one-task batch.
extension ScalingStatistics {
  private var ratePerSecond: Double { Double(tasks) / measured.inSeconds }
  private func microsecondsPerTask(_ time: Duration) -> Double { time.inSeconds * 1e6 / Double(max(1, tasks)) }

  /// The measurements as one line of JSON. `Benchmarks/suite/scaling.py` depends on these field names.
  fileprivate var jsonLine: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("scenario", DispatchScaling.scenario)
      $0.member("nodes", nodes)
      $0.member("seconds", measured.inSeconds)
      $0.member("tasks", tasks)
      $0.member("shards", shards)
      $0.member("offered_per_s", offered)
      $0.member("rate_per_s", ratePerSecond)
      $0.member("scheduler_us", microsecondsPerTask(scheduling))
      $0.member("reports_us", microsecondsPerTask(reports))
      $0.member("records_us", microsecondsPerTask(writing))
      $0.member("busy", (scheduling + reports + writing).inSeconds / measured.inSeconds)
      for (name, quantile) in [("lag_ms", lag), ("probe_ms", probe)] {
        $0.object(name) {
          $0.member("p50", quantile(0.5))
          $0.member("p99", quantile(0.99))
        }
      }
    }
    return writer.bytes + [UInt8(ascii: "\n")]
  }

  fileprivate var text: String {
    func rounded(_ number: Double) -> String { "\((number * 100).rounded() / 100)" }
    let cpuTimes = [("scheduler", scheduling), ("reports", reports), ("records", writing)]
      .map { "\($0.0) \(rounded(microsecondsPerTask($0.1)))" }.joined(separator: ", ")
    let latency = rounded(probe(0.5))
    return
      "batch: scenario \(DispatchScaling.scenario), \(nodes) nodes: \(Int(ratePerSecond)) of \(Int(offered)) tasks a "
      + "second; microseconds a task: \(cpuTimes); a batch of one: \(latency) ms in the median\n"
  }
}
