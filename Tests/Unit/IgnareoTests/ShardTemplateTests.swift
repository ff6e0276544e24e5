import HTTP
import JSON
import Loop
import Testing

@testable import Ignareo
@testable import Net

@Suite("Templates in shards", .timeLimit(.minutes(2)))
struct ShardTemplateTests {
  @Test("each variant fetches its own URL with the template's headers, and an invalid one fails alone")
  func variants() async throws {
    try await withNode { node async throws in
      let site = try Website(node.loop) { _, exchange in
        exchange.respond(status: exchange.request.headers["x-a"] == "b" ? 200 : 400)
      }
      defer { site.close() }
      let urls = ["x", site.url("/1"), site.url("/2"), "http://a:99999/", site.url("/4")]
      let template = #"{"template":{"task":"http","args":{"url":"http://other.invalid/","headers":{"x-a":"b"}}}}"#
      let shard = Shard(node, [template] + urls.enumerated().map { #"[\#($0),1,"\#($1)"]"# })
      try await eventually(node.loop, "the end") { shard.end != nil }
      #expect(
        urls.indices.map { shard[$0]?.at(pointer: "/value/url")?.string } == [nil, urls[1], urls[2], nil, urls[4]])
      #expect([0, 3].allSatisfy { shard[$0]?.at(pointer: "/error/pointer")?.string == "/args/url" })
    }
  }

  @Test("each invalid variant of a long template gets a result, although parsing spans several event loop turns")
  func pauses() async throws {
    try await withNode { node async throws in
      let meta = String(repeating: "m", count: Limits.expandedBytesPerTurn * 3 / 4)
      let template = #"{"template":{"task":"http","meta":"\#(meta)","args":{"url":"http://a.invalid/"}}}"#
      let shard = Shard(node, [template] + (0..<8).map { #"[\#($0),1,"x"]"# })
      try await eventually(node.loop, "the end") { shard.end != nil }
      #expect((0..<8).allSatisfy { shard[$0]?.at(pointer: "/error/code")?.string == "bad_arguments" })
    }
  }
}
