import Seeds
import Simulation
import Testing

@Suite struct FailoverSimulationTests {
  private func run(_ seed: UInt64, fault: PlantedFailoverFault? = nil) -> FailoverReport {
    FailoverSimulation.run(seed: seed, nodes: 1 + Int(seed % 4), fault: fault)
  }

  @Test("with two live coordinators, no non-repeatable task reaches the host twice and every batch ends")
  func chaos() {
    let reports = Seeds.of(UInt64(1)...200).map { run($0) }
    for report in reports { #expect(report.passed, "\(report.text)") }
    // The seeds cover every outcome of fencing: a coordinator is deposed, detects a second running copy of itself, or
    // finds that its data is stale.
    #expect(reports.count { $0.statistics.deposed > 0 } > reports.count / 10)
    #expect(reports.count { $0.statistics.twins > 0 } > reports.count / 10)
    #expect(reports.count { $0.statistics.stale > 0 } > reports.count / 10)
  }

  @Test(
    "a frozen coordinator that resumes before its successor has claimed the last node repeats no task",
    arguments: [
      3_001_146, 3_000_713, 3_006_646, 3_007_690, 3_014_315, 2_012_620, 2_021_437, 4_001_899, 4_009_097, 4_011_636,
      4_013_364,
    ] as [UInt64])
  func lateClaim(seed: UInt64) {
    let report = FailoverSimulation.run(seed: seed, nodes: Int(seed / 1_000_000))
    #expect(report.passed, "\(report.text)")
  }

  @Test("the same seed gives the same run")
  func determinism() {
    #expect(run(7).digest == run(7).digest && run(7).digest != run(11).digest)
  }

  @Test(
    "each injected bug is detected by the checker of the guarantee that it breaks",
    arguments: PlantedFailoverFault.allCases)
  func planted(_ fault: PlantedFailoverFault) {
    let checker =
      switch fault {
      case .ignoresDeposed, .forgetsProgress, .resends, .sendsBeforeClaims: "repeats"
      case .missesTwin: "trial"
      case .overstatesProgress: "intact"
      }
    // Only one seed in thousands delays the successor's claim on a node for long enough.
    let seeds: [UInt64] = fault == .sendsBeforeClaims ? [3_001_146, 3_006_646] : Array(1...300)
    #expect(seeds.contains { run($0, fault: fault).failures.contains { $0.checker == checker } })
  }
}
