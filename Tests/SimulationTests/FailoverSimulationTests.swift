import Simulation
import Testing

@Suite struct FailoverSimulationTests {
  private func run(_ seed: UInt64, fault: PlantedFailoverFault? = nil) -> FailoverReport {
    FailoverSimulation.run(seed: seed, nodes: 1 + Int(seed % 4), fault: fault)
  }

  @Test("with two live coordinators, no non-repeatable task reaches the host twice and every batch ends")
  func chaos() {
    let reports = (1...200).map { run($0) }
    for report in reports { #expect(report.passed, "\(report.text)") }
    // The seeds reach every outcome of the fence.
    #expect(reports.count { $0.figures.deposed > 0 } > 20)
    #expect(reports.count { $0.figures.twins > 0 } > 20)
    #expect(reports.count { $0.figures.stale > 0 } > 20)
  }

  @Test("the same seed gives the same run")
  func determinism() {
    #expect(run(7).digest == run(7).digest && run(7).digest != run(11).digest)
  }

  @Test(
    "each planted fault is caught by the checker of the promise that it breaks",
    arguments: PlantedFailoverFault.allCases)
  func planted(_ fault: PlantedFailoverFault) {
    let checker =
      switch fault {
      case .ignoresDeposed, .forgetsProgress, .resends: "repeats"
      case .missesTwin: "trial"
      case .overstatesProgress: "intact"
      }
    #expect((1...300).contains { run($0, fault: fault).failures.contains { $0.checker == checker } })
  }
}
