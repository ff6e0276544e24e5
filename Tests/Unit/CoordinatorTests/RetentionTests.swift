import Flags
import Testing

@testable import Coordinator

@Suite struct RetentionTests {
  @Test("retention is parsed from an age, a size, or both")
  func parsing() throws {
    let size = Retention.standard.bytes
    #expect(try Retention("90m") == Retention(age: .seconds(5_400), bytes: size))
    #expect(try Retention("2MB") == Retention(age: Retention.standard.age, bytes: 2_000_000))
    for text in ["1d,1GiB", "1GiB,1d"] {
      #expect(try Retention(text) == Retention(age: .seconds(86_400), bytes: 1 << 30))
    }
  }

  @Test("two ages or two sizes are refused, with the spelling of megabytes", arguments: ["30d,500m", "1GB,7d,2GB"])
  func repeated(_ text: String) {
    let error = #expect(throws: UsageError.self) { try Retention(text) }
    #expect(error.map { "\($0)".contains("500MB") } == true)
  }

  @Test("an invalid retention value is refused", arguments: ["", "7", "0d", "1m,"])
  func refused(_ text: String) {
    let error = #expect(throws: UsageError.self) { try Retention(text) }
    #expect(error.map { "\($0)".contains("or both") } == true)
  }
}
