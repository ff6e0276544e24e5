import Testing

@testable import Gossip

@Suite("Stream eviction") struct StreamEvictionTests {
  private struct Stream: EvictableStream {
    let number: UInt64
    var host: [UInt8] = [10, 0, 0, 1]
    var receivedBytes = 1
    var bufferedBytes = 1
    var hasResponded = false
  }

  @Test("with too many streams, the oldest one that has received no data is evicted")
  func silent() {
    let streams = [
      Stream(number: 1), Stream(number: 4, receivedBytes: 0), Stream(number: 2, receivedBytes: 0), Stream(number: 3),
    ]
    #expect(StreamEviction.victimForStreamLimit(among: streams)?.number == 2)
  }

  @Test("if all streams have received data, the oldest of the host with the most streams is evicted")
  func crowded() {
    let other: [UInt8] = [10, 0, 0, 9]
    let streams = [
      Stream(number: 1), Stream(number: 5, host: other), Stream(number: 3, host: other), Stream(number: 4, host: other),
      Stream(number: 2),
    ]
    #expect(StreamEviction.victimForStreamLimit(among: streams)?.number == 3)
    #expect(StreamEviction.victimForStreamLimit(among: [Stream]()) == nil)
  }

  @Test("over the byte limit, the largest request is evicted, or the oldest response if responses hold most bytes")
  func heavy() {
    let asking = [
      Stream(number: 1, bufferedBytes: 5), Stream(number: 2, bufferedBytes: 90), Stream(number: 3, bufferedBytes: 7),
    ]
    #expect(StreamEviction.victimForBufferLimit(among: asking)?.number == 2)
    let responded = [
      Stream(number: 4, bufferedBytes: 0, hasResponded: true),
      Stream(number: 6, bufferedBytes: 100, hasResponded: true),
      Stream(number: 5, bufferedBytes: 60, hasResponded: true),
    ]
    #expect(StreamEviction.victimForBufferLimit(among: asking + responded)?.number == 5)
  }
}
