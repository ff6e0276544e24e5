import JSON
import Testing

@Suite("The coordinator scaling simulation, run from the command line", .timeLimit(.minutes(2))) struct ScalingTests {
  @Test("the scale-dispatch scenario prints its statistics as one line of JSON, and keeps a single node busy")
  func printsStatistics() async throws {
    // With more nodes, throughput depends on the machine's other load, so only the benchmarks measure that case.
    let program = try Program(
      ["simulate", "batch", "--scenario", "scale-dispatch", "--nodes", "1", "--beside", "5", "--json"])
    #expect(try await program.exitStatus() == 0, "\(program.errors)")
    #expect(program.outputLines.count == 1)
    let statistics = try JSONValue.parse(program.output)
    #expect(statistics["nodes"]?.int == 1)
    let rate = statistics["rate_per_s"]?.double ?? 0
    let offered = statistics["offered_per_s"]?.double ?? 0
    #expect(rate > 0.9 * offered && offered > 900, "\(rate) of \(offered)")
    for name in ["scheduler_us", "records_us", "busy"] { #expect(statistics[name]?.double ?? 0 > 0, "\(name)") }
    for name in ["lag_ms", "probe_ms"] { #expect(statistics[name]?["p50"] != nil && statistics[name]?["p99"] != nil) }
  }

  @Test(
    "the scale-dispatch scenario rejects inapplicable flags and out-of-range values",
    arguments: [["--seed", "1"], ["--trace", "x"], ["--members", "3"], ["--nodes", "1001"], ["--beside", "-1"]])
  func refused(_ flags: [String]) async throws {
    let program = try Program(["simulate", "batch", "--scenario", "scale-dispatch"] + flags)
    #expect(try await program.exitStatus() == 2)
    #expect(program.errors.contains(flags[0]))
  }
}
