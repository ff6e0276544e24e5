import Batch
import Clockwork
import JSON
import Testing

@Suite struct RetryLinkTests {
  private static let source = "01900000-0000-7000-8000-000000000000"

  private func links(_ indexes: [Int]) throws -> [RetryLink]? {
    let source = try #require(UUIDv7(Self.source))
    var builder = RetryLink.Builder()
    return indexes.indices.allSatisfy { builder.add(indexes[$0], of: source, as: $0) } ? builder.links : nil
  }

  @Test("a link maps each task to its retry, in any order")
  func mapping() throws {
    let indexes = [7, 8, 9, 2, 4, 3]
    let link = try #require(try links(indexes)?.first.flatMap { RetryLink($0.json) })
    #expect(link.rekeyedBySource([1: "a", 5: "b", 6: "c"]) == [8: "a", 3: "b"])
    for index in 0..<12 {
      #expect(link.target(of: index) == indexes.firstIndex(of: index))
      #expect(try links([index])?.contains(where: link.overlaps) == indexes.contains(index))
    }
  }

  @Test("only scattered tasks count toward the limit, and each link fits into a line")
  func limit() throws {
    let consecutive = Array(0...RetryLink.maxRunsPerBatch)
    let scattered = consecutive.map { 2_000_000_000 - $0 }
    #expect(try links(consecutive)?.map(\.runCount) == [1])
    #expect(try links(scattered) == nil)
    #expect(try links(scattered.dropLast())?.allSatisfy { $0.json.bytes.count < 1 << 20 } == true)
  }

  @Test("invalid runs are refused", arguments: ["", "[0,0]", "[0,0,0]", "[-1,0,1]", "[0,0,2],[1,2,1]"])
  func invalid(runs: String) throws {
    #expect(RetryLink(try JSONValue.parse(#"{"retry_of":"\#(Self.source)","runs":[\#(runs)]}"#)) == nil)
  }
}
