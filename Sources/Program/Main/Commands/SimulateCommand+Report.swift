import Clockwork
import Flags
import JSON
import Simulation

/// Reads scenario files for `ignareo simulate`. A scenario describes a simulated cluster run. Its file may end with a
/// record: the lines that the run is expected to produce.
extension SimulateCommand {
  /// Reads a scenario file. The text before a `----` line is the scenario, and the lines after it, if any, are the
  /// expected record.
  static func read(
    _ path: String, _ flags: ScannedFlags
  ) throws(UsageError) -> (scenario: Scenario, record: [String]?) {
    let text = String(decoding: try bytes(path, flags), as: UTF8.self)
    let all = text.split(separator: "\n", omittingEmptySubsequences: false)
    let lines = all.prefix { $0 != "----" }
    let record = lines.count < all.count ? all[(lines.count + 1)...].filter { !$0.isEmpty }.map(String.init) : nil
    do throws(ScenarioError) {
      var scenario = try Scenario(name: path, text: lines.joined(separator: "\n"))
      scenario.origin = .file(path)
      return (scenario, record)
    } catch {
      throw flags.error("scenario", "'\(Table.printable(path))', \(error)")
    }
  }

  /// Reads a scenario for the batch simulation: timed submissions and faults. Unlike `read`, this does not look for an
  /// expected record.
  static func readBatches(_ path: String, _ flags: ScannedFlags) throws(UsageError) -> BatchScenario {
    let text = String(decoding: try bytes(path, flags), as: UTF8.self)
    do throws(ScenarioError) {
      return try BatchScenario(name: path, text: text)
    } catch {
      throw flags.error("scenario", "'\(Table.printable(path))', \(error)")
    }
  }

  private static func bytes(_ path: String, _ flags: ScannedFlags) throws(UsageError) -> [UInt8] {
    try TemplateFile.read(path) { cause, isTooLarge in
      let reason = isTooLarge ? "is too large for a scenario" : cause
      return flags.error("scenario", "'\(Table.printable(path))' cannot be read: \(reason)")
    }
  }
}

/// The record that a scenario file expects its run to produce.
struct ExpectedRecord {
  let lines: [String]
  let path: String
  /// The reason why the record does not apply to this run, such as a different seed. Nil if the run uses the file's own
  /// settings.
  let skipReason: String?

  /// Describes the first line that differs from `record`. Returns nil if all lines match or if the comparison is
  /// skipped.
  func difference(from record: [String]) -> String? {
    guard skipReason == nil else { return nil }
    for index in 0..<max(lines.count, record.count) {
      let expected = lines.dropFirst(index).first
      let actual = record.dropFirst(index).first
      guard expected != actual else { continue }
      return "line \(index + 1) after ---- of \(Table.printable(path)):\n  expected \(Self.shown(expected))\n"
        + "  recorded \(Self.shown(actual))"
    }
    return nil
  }

  private static func shown(_ line: String?) -> String { line.map(Table.printable) ?? "end of record" }
}

/// A simulation report that can be printed as one line of JSON.
protocol PrintableReport: SimulationReport {
  func write(into writer: inout JSONWriter)
}

extension PrintableReport {
  var jsonLine: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      write(into: &$0)
      $0.member("passed", passed)
      $0.array("failures") { for failure in failures { $0.string("\(failure.checker): \(failure.text)") } }
      $0.member("digest", String(digest, radix: 16))
      $0.member("repeat", repeatCommand)
    }
    return writer.bytes + [UInt8(ascii: "\n")]
  }
}

extension BatchReport: PrintableReport {
  func write(into writer: inout JSONWriter) {
    writer.member("scenario", scenario.name)
    writer.member("seed", seed)
    writer.member("nodes", nodes)
    writer.member("batches", statistics.batches)
    writer.member("tasks", statistics.tasks)
    writer.member("shards", statistics.shards)
    writer.member("attempts", statistics.attempts)
    writer.member("results", statistics.results)
    writer.member("unknown", statistics.unknown)
    writer.member("hedged", statistics.hedged)
    writer.member("recoveries", statistics.recoveries)
    writer.member("seconds", statistics.seconds)
    writer.member("throughput", ifPresent: statistics.throughput)
    writer.member("nodes_taken_down", statistics.nodesTakenDown)
  }
}

/// Reports on the failover simulation. `arrivals` counts the requests that reached the target host. `deposed`, `twins`
/// and `stale` count the coordinators that were replaced, that detected another one on a copy of their data, and that
/// found their data outdated.
extension FailoverReport: PrintableReport {
  func write(into writer: inout JSONWriter) {
    writer.member("seed", seed)
    writer.member("nodes", nodes)
    writer.member("tasks", statistics.tasks)
    writer.member("arrivals", statistics.arrivals)
    writer.member("coordinators", statistics.processes)
    writer.member("deposed", statistics.deposed)
    writer.member("twins", statistics.twins)
    writer.member("stale", statistics.stale)
  }
}

/// Reports on the membership (gossip) simulation. An afflicted member is one that was paused, crashed or partitioned.
/// In a name such as `of_healthy_at_afflicted`, "of" is the member that was falsely declared dead, and "at" is the
/// observer.
extension Report: PrintableReport {
  /// `Benchmarks/suite/gossip_scale.py` depends on these field names.
  func write(into writer: inout JSONWriter) {
    writer.member("scenario", scenario.name)
    writer.member("seed", seed)
    writer.member("members", members)
    writer.member("datagrams", statistics.datagrams)
    writer.member("suspicions", statistics.suspicions)
    writer.member("crash_checks", statistics.crashChecks)
    writer.object("false_deaths") {
      $0.member("of_healthy_at_healthy", statistics.deaths.ofHealthyAtHealthy)
      $0.member("of_healthy_at_afflicted", statistics.deaths.ofHealthyAtAfflicted)
      $0.member("of_afflicted", statistics.deaths.ofAfflicted)
    }
    writer.object("load") {
      $0.member("seconds", statistics.load.seconds)
      $0.member("datagrams", statistics.load.datagrams)
      $0.member("busiest_datagrams", statistics.load.busiestDatagrams)
      $0.member("datagram_bytes", statistics.load.datagramBytes)
      $0.member("stream_bytes", statistics.load.streamBytes)
    }
    writer.array("detections") { for spread in statistics.detections { spread.write(to: &$0) } }
    writer.array("news") { for spread in statistics.metaUpdates { spread.write(to: &$0) } }
  }
}

/// How long the other members took to notice an event.
extension MembershipStatistics.DetectionTimes {
  fileprivate func write(to writer: inout JSONWriter) {
    writer.object {
      $0.member("observers", observers)
      $0.member("first_s", first.inSeconds)
      $0.member("median_s", median.inSeconds)
      $0.member("last_s", last.inSeconds)
    }
  }
}
