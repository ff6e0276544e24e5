import Clockwork
import Testing

struct FIFOTests {
  @Test("a queue agrees with an array under random operations", arguments: 1...5 as ClosedRange<UInt64>)
  func model(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var queue = FIFO<Int>()
    var array = [Int]()
    for value in 0..<1_000 {
      switch random.next() % 40 {
      case 0:
        queue.removeAll { $0 % 3 == 0 }
        array.removeAll { $0 % 3 == 0 }
      case 1..<18:
        let first = queue.popFirst()
        #expect(first == (array.isEmpty ? nil : array.removeFirst()))
      default:
        queue.append(value)
        array.append(value)
      }
      #expect(Array(queue) == array && queue.first == array.first && queue.isEmpty == array.isEmpty)
    }
  }

  @Test("a removed element is released at once")
  func releases() {
    final class Element {}
    var queue = FIFO<Element>()
    for _ in 0..<3 { queue.append(Element()) }
    weak var first: Element?
    first = queue.popFirst()
    #expect(first == nil && queue.count == 2)
  }
}
