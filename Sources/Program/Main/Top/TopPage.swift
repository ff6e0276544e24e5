import Clockwork
import JSON

/// Renders one screen of `ignareo top`: the cluster's problems, task totals, nodes and batches.
struct TopPage {
  private static let maxNodesShown = 5

  /// The cluster's latest state, as streamed by the coordinator.
  let snapshot: ClusterSnapshot
  /// A warning that the data may be stale. Nil while updates are arriving.
  var staleWarning: String?

  /// - Parameters:
  ///   - width: the available width in columns.
  ///   - height: the available lines. If the page is too long, the last batches are dropped first.
  func lines(width: Int = .max, height: Int = .max) -> [String] {
    let head =
      healthLines(width: width, height: height) + [""] + totals + nodeLines(width: width, height: height) + [""]
    let table = batches.text(width: width).split(separator: "\n").map(String.init)
    let remainingLines = max(0, height - head.count)
    let shown = head + (batches.rows.isEmpty ? ["no batches"] : Array(table.prefix(remainingLines)))
    return shown.prefix(height).map { TextWidth.truncate(Table.printable($0), to: width) }
  }

  // MARK: Health

  /// The health line and the list of problems. At two lines each, the problems take up to about a third of the
  /// terminal.
  private func healthLines(width: Int, height: Int) -> [String] {
    let problems = snapshot["problems"]?.elements ?? []
    let count = problems.count + (snapshot["problems_omitted"]?.int ?? 0)
    let tasks = problems.reduce(0) { $0 + ($1["tasks"]?.int ?? 0) }
    let coordinator = snapshot["cluster"]?["name"]?.string.map { "  (\($0))" } ?? ""
    let healthText =
      count == 0
      ? "● all is well"
      : "● \(Quantity.counted(count, "thing")) to look at"
        + (tasks > 0 ? ", with \(Quantity.counted(tasks, "task"))" : "")
    let shown = problems.prefix(max(3, height / 6))
    let moreLine =
      count > shown.count ? ["  and \(Quantity.count(count - shown.count)) more; see `ignareo doctor`"] : []
    return ["\(healthText)\(coordinator)\(staleWarning.map { "  \($0)" } ?? "")"]
      + shown.flatMap { Self.lines(of: $0, width: width) } + moreLine
  }

  /// Formats a problem. If one line would be truncated, the suggested fix (after the first sentence) moves to a second
  /// line.
  private static func lines(of problem: JSONValue, width: Int) -> [String] {
    let message = problem["message"]?.string ?? ""
    let timeLeft = problem["ends_in_s"]?.double.map { ", about \(Quantity.span(seconds: $0)) left" } ?? ""
    let batch = problem["name"]?.string ?? problem["batch"]?.string
    // Name the batch only if the message does not.
    let suffix = timeLeft + (batch.flatMap { message.contains(" \($0) ") ? nil : "  (batch \($0))" } ?? "")
    let line = "  " + message + suffix
    guard TextWidth.of(line) > width, let sentenceEnd = message.firstRange(of: ". ") else { return [line] }
    return ["  " + message[..<sentenceEnd.lowerBound] + suffix, "    " + message[sentenceEnd.upperBound...]]
  }

  // MARK: Totals

  /// Three lines: the task counts by state, the throughput, and the node counts.
  private var totals: [String] {
    let tasks = snapshot["tasks"]
    let states = ["ok", "error", "cancelled", "unknown", "running", "queued"].compactMap { state in
      tasks?[state]?.int.flatMap { $0 > 0 ? "\(Quantity.count($0)) \(state)" : nil }
    }
    // The reasons for waiting are printed right after the count of queued tasks, which is the last state.
    let reasons = (snapshot["waiting"]?.members ?? []).map { "\($0.key.string) \(Quantity.count($0.value.int ?? 0))" }
    let total = Quantity.counted(tasks?["total"]?.int ?? 0, "task")
    return [
      total + (states.isEmpty ? "" : ": \(states.joined(separator: ", "))")
        + (reasons.isEmpty ? "" : " (\(reasons.joined(separator: ", ")))"),
      "\(Quantity.rate(snapshot["rate_per_s"]?.double ?? 0))  \(Self.sparkline(snapshot.rates))  in 5 minutes", nodes,
    ]
  }

  /// The number of nodes in each state, with the names of the first few for every state except alive.
  private var nodes: String {
    let states = zip(ClusterSnapshot.stateNames, snapshot.nodesByState).filter { !$0.1.isEmpty }.map { state, names in
      let count = Quantity.count(names.count)
      return state == "alive"
        ? "\(count) alive"
        : "\(count) \(state) (\(names.prefix(3).joined(separator: ", "))\(names.count > 3 ? ", …" : ""))"
    }
    return states.isEmpty ? "no nodes" : "nodes: \(states.joined(separator: ", "))"
  }

  /// A sparkline of the throughput. Each character averages two five-second samples.
  static func sparkline(_ rates: [Double]) -> String {
    let blocks = Array("▁▂▃▄▅▆▇█")
    let pairs = stride(from: rates.count % 2, to: rates.count, by: 2).map { (rates[$0] + rates[$0 + 1]) / 2 }
    let peak = pairs.max() ?? 0
    // Scale each value to one of the eight blocks. The factor 7.99 maps the peak to the last index, 7.
    return String(pairs.map { peak > 0 ? blocks[min(7, Int($0 / peak * 7.99))] : blocks[0] })
  }

  // MARK: Nodes

  /// A table of the busiest nodes. It has fewer rows on a short terminal, to leave most lines for the batches.
  private func nodeLines(width: Int, height: Int) -> [String] {
    let all = snapshot.busiestNodes
    let shown = all.prefix(min(Self.maxNodesShown, height / 6))
    guard !shown.isEmpty else { return [] }
    var table = Table([
      .left(shown.count < all.count ? "NODE (\(shown.count) of \(Quantity.count(all.count)))" : "NODE"),
      .right("RATE"), .right("CPU"), .right("MEMORY"), .right("DISK FREE", .drop(1)), .left("PROBLEM", .drop(0)),
    ])
    for (name, usage) in shown {
      let cells = [
        usage.rate.map(Quantity.rate), usage.cores.map(Quantity.cores), usage.memoryBytes.map(Quantity.bytes),
        usage.freeBytes.map(Quantity.bytes), [1: "warning", 2: "error"][usage.severity],
      ]
      table.add([name] + cells.map { $0 ?? "-" })
    }
    return [""] + table.text(width: width).split(separator: "\n").map(String.init)
  }

  // MARK: Batches

  private var batches: Table {
    var table = Table([
      .left("BATCH"), .left("NAME", .truncate), .left("STATE"), .right("DONE"), .right("TOTAL", .drop(1)),
      .right("NOT OK"), .right("RATE", .drop(2)), .right("LEFT"), .left("WAITS FOR", .drop(3)),
      .left("FAILS MOST BY", .drop(4)),
    ])
    for row in snapshot.batches {
      func count(_ name: String) -> Int { row[name]?.int ?? 0 }
      let total = count("total")
      let unfinished = count("running") + count("queued")
      let isPaused = row["paused"]?.bool == true
      // If results keep adding tasks, as in a crawl, the total is not final, so show a count instead of a percentage.
      let isGrowing = count("added") > 0 && unfinished > 0
      let done =
        isGrowing ? Quantity.count(total - unfinished) : total > 0 ? "\((total - unfinished) * 100 / total)%" : "-"
      let timeLeft = isGrowing ? "grows" : row["eta_s"]?.double.map { Quantity.span(seconds: $0) } ?? "?"
      table.add([
        row["id"]?.string ?? "-", row["name"]?.string ?? "-", isPaused ? "paused" : row["state"]?.string ?? "-",
        done, Quantity.count(total) + (isGrowing ? "+" : ""),
        Quantity.count(count("error") + count("unknown") + count("cancelled")),
        Quantity.rate(row["rate_per_s"]?.double ?? 0),
        unfinished == 0 ? "-" : timeLeft,
        row["waiting_for"]?.string ?? "-", row["errors_top"]?.string ?? "-",
      ])
    }
    return table
  }
}
