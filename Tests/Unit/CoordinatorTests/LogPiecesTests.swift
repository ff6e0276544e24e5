import Clockwork
import Testing

@testable import Coordinator

@Suite struct LogPiecesTests {
  @Test("a buffer in pieces behaves like one array when it is read, truncated and trimmed at the front")
  func likeAnArray() {
    var generator = SplitMix64(seed: 11)
    for _ in 0..<8 {
      var pieces = LogPieces(from: 7)
      var bytes = Array(repeating: UInt8(0), count: 7)
      for round in 0..<80 {
        switch UInt8.random(in: 0..<10, using: &generator) {
        case 0:
          let offset = Int.random(in: max(0, pieces.start - 3)...bytes.count, using: &generator)
          pieces.truncate(at: offset)
          bytes.removeSubrange(offset...)
        case 1:
          let offset = Int.random(in: pieces.start...bytes.count, using: &generator)
          pieces.discard(before: offset)
          // The buffer may retain bytes before that offset: at most one piece, or one long record.
          #expect(pieces.start <= offset)
        default:
          let longest = round % 9 == 0 ? 700_000 : 40_000
          let more = [UInt8](repeating: UInt8(round), count: .random(in: 0...longest, using: &generator))
          pieces.append(more)
          bytes += more
        }
        #expect(pieces.end == bytes.count)
        let start = Int.random(in: pieces.start...bytes.count, using: &generator)
        let count = Int.random(in: 0...20_000, using: &generator)
        #expect(pieces.read(from: start, count: count) == Array(bytes[start...].prefix(count)))
      }
    }
  }

  @Test("a long record is released once only its end is still needed")
  func long() {
    var pieces = LogPieces()
    pieces.append([UInt8](repeating: 1, count: 4 << 20))
    pieces.discard(before: 1 << 20)
    #expect(pieces.start == 0)
    pieces.discard(before: (4 << 20) - 1_000)
    #expect(pieces.start == (4 << 20) - 1_000 && pieces.read(from: pieces.start, count: .max).count == 1_000)
  }
}
