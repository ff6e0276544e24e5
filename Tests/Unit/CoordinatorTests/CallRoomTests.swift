import Net
import Testing

@testable import Coordinator

@Suite struct CallRoomTests {
  @Test("the request memory budget scales with the coordinator's memory, and always fits one maximum-size request")
  func followsMemory() {
    for (memory, most) in [(1 << 20, 64 << 20), (512 << 20, 128 << 20), (8 << 30, 256 << 20), (.max, 256 << 20)] {
      let room = RequestMemoryBudget(memory: memory)
      room.usedBytes = most
      #expect(!room.isFull)
      room.usedBytes += 1
      #expect(room.isFull)
      #expect(HTTPServerLimits(memory: memory).maxBufferedBytes == most)
    }
  }
}
