import Foundation
import Loop
import Testing

@Suite("Process resource usage") struct ProcessUsageTests {
  @Test("resident memory, the descriptor limit and a stable start time in the past are reported")
  func statistics() {
    let first = ProcessUsage()
    let second = ProcessUsage()
    #expect(first.residentBytes > 1 << 20)
    #expect(first.descriptorLimit == ProcessSetup.openFileLimit)
    #expect(first.startedAt == second.startedAt)
    let age = Date().timeIntervalSince1970 - first.startedAt
    #expect(age > 0 && age < 86_400)
  }

  @Test("CPU time increases while the process runs")
  func cpu() {
    let before = ProcessUsage().cpuSeconds
    var after = before
    // The CPU clock has nanosecond resolution, so this loop's own work advances it.
    while after <= before { after = ProcessUsage().cpuSeconds }
    #expect(after > before && before > 0)
  }

  @Test("open descriptors are counted")
  func descriptors() {
    // Open many descriptors, so that those that concurrent tests open and close do not affect the result.
    let opened = (0..<500).map { _ in open("/dev/null", O_RDONLY | O_CLOEXEC) }
    let more = ProcessUsage().openDescriptors
    for descriptor in opened { close(descriptor) }
    let fewer = ProcessUsage().openDescriptors
    #expect(more - fewer > 250 && fewer >= 3)
  }
}
