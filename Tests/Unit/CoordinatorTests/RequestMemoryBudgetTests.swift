import Net
import Testing

@testable import Coordinator

@Suite struct RequestMemoryBudgetTests {
  @Test("the request memory budget scales with the coordinator's memory, and always fits one maximum-size request")
  func followsMemory() {
    for (memory, maxBytes) in [(1 << 20, 64 << 20), (512 << 20, 128 << 20), (8 << 30, 256 << 20), (.max, 256 << 20)] {
      let budget = RequestMemoryBudget(memory: memory)
      budget.usedBytes = maxBytes
      #expect(!budget.isFull)
      budget.usedBytes += 1
      #expect(budget.isFull)
      #expect(HTTPServerLimits(memory: memory).maxBufferedBytes == maxBytes)
    }
  }
}
