import Testing

@testable import Ignareo

@Suite struct BodyValidationTests {
  @Test("valid and invalid UTF-8 are distinguished at every alignment relative to 8-byte words")
  func offsets() {
    let character = Array("😀".utf8)
    let type = Array("text/plain".utf8)[...]
    for (before, after) in (0..<20).flatMap({ before in (0..<20).map { (before, $0) } }) {
      func isUTF8(_ middle: [UInt8]) -> Bool {
        let body = [UInt8](repeating: 0x61, count: before) + middle + [UInt8](repeating: 0x61, count: after)
        if case .plain = BodyText.of(body, type: type) { return true }
        return false
      }
      #expect(isUTF8(character) && isUTF8([]), "\(before), \(after)")
      #expect(!isUTF8(Array(character.dropLast())) && !isUTF8([0x80]), "\(before), \(after)")
    }
  }
}
