internal import Clockwork
internal import JSON
internal import Loop

/// Encodes a sequence as the NDJSON of its tasks, one chunk at a time. It reads each element once.
struct TaskChunks<Elements: IteratorProtocol> {
  /// Bounds the work of the caller between two suspensions, because it may run on a node's event loop.
  private static var chunkBytes: Int { 64 << 10 }
  /// A slow sequence still sends this often, because a coordinator ends a request whose body stalls.
  private static var flushInterval: Duration { .seconds(1) }

  private var elements: Elements
  private let task: (Elements.Element) throws -> NewTask
  private var index = 0
  /// Whether the chunks so far contain every task.
  private(set) var hasEnded = false

  init(_ elements: Elements, task: @escaping (Elements.Element) throws -> NewTask) {
    self.elements = elements
    self.task = task
  }

  /// Returns nil at the end.
  mutating func next() throws(ClusterError) -> [UInt8]? {
    var chunk: [UInt8] = []
    let deadline = MonotonicClock.now + Self.flushInterval
    while !hasEnded, chunk.count < Self.chunkBytes, chunk.isEmpty || MonotonicClock.now < deadline {
      if let element = elements.next() { try append(element, to: &chunk) } else { hasEnded = true }
    }
    return chunk.isEmpty ? nil : chunk
  }

  private mutating func append(_ element: Elements.Element, to chunk: inout [UInt8]) throws(ClusterError) {
    do { chunk += try task(element).json.bytes } catch {
      let cause = (error as? TaskFailure)?.message ?? "\(error)"
      throw ClusterError(.invalidInput, "the task at index \(index) cannot be encoded, so none was accepted: \(cause)")
    }
    chunk.append(0x0a)
    index += 1
  }
}
