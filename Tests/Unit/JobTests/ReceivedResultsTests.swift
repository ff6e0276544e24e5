import JSON
import Loop
import Testing

@testable import Job

@Suite struct ReceivedResultsTests {
  @Test("a log that is truncated at any byte keeps its complete results, and accepts the others again")
  func tornTail() throws {
    let directory = try ScratchDirectory.create()
    defer { Directory.removeTree(directory) }
    func result(_ index: Int, run: Int) -> [UInt8] { Array(#"{"index":\#(index),"value":\#(run)}"#.utf8) }
    let log: [UInt8] = (0..<3).flatMap { result($0, run: 1) + [0x0a] }
    for length in 0...log.count {
      let path = "\(directory)/\(length)"
      let written = Array(log[..<length])
      let file = try LineFile(path: path, length: 0)
      try file.append(piece: written)
      try file.flush()
      let resumed = try #require(try ReceivedResults(at: path, creates: false))
      for index in 0..<3 { try resumed.add(result(index, run: 2)[...]) }
      try resumed.flush()
      let reopened = try ReceivedResults(at: path, creates: false)
      let whole = written.count { $0 == 0x0a }
      for index in 0..<3 { #expect(try reopened?.result(at: index)?["value"]?.int == (index < whole ? 1 : 2)) }
    }
  }
}
