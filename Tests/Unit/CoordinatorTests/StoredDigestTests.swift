import Batch
import Clockwork
import HTTP
import Testing

@testable import Coordinator

/// The literals come from a journal that 0.6.0 wrote for the same requests. If one changes, a client that repeats its
/// request after an upgrade gets 422 or 409 instead of its batch or queue.
@Suite(.timeLimit(.minutes(2))) struct StoredDigestTests {
  private static let line = #"{"task":"echo"}"# + "\n"
  private static let ndjson = "application/x-ndjson"
  private static let key = ScopedKey("k", owner: nil)
  private static let headers: HTTPHeaders = ["Idempotency-Key": "k"]

  private static func digest(_ use: SubmissionKeys.Use?) -> BatchManifest.Digest? {
    if case .accepted(let digest, _) = use { digest } else { nil }
  }

  @Test(
    "a submission has the digest that 0.6.0 stored, whatever its secrets and default name",
    arguments: [
      (
        "?open=1&name=a+b%21&follow=false&stop_after=007&attempts=3", ndjson, line,
        BatchManifest.Digest(first: 8_100_666_393_193_379_718, second: 14_270_852_395_599_715_257, count: 65)
      ),
      (
        "?name=query", "application/json", #"{"name":"body","tasks":[{"task":"echo"}]}"#,
        BatchManifest.Digest(first: 11_398_612_918_758_773_264, second: 2_649_813_627_387_991_428, count: 61)
      ),
      (
        "", "application/octet-stream", "http://a.example/\n",
        BatchManifest.Digest(first: 3_176_169_317_421_140, second: 9_042_621_863_614_403_663, count: 39)
      ),
      (
        "", "text/csv", "url\nhttp://a.example/\n",
        BatchManifest.Digest(first: 10_643_389_439_517_662_855, second: 3_810_423_130_724_285_173, count: 47)
      ),
      (
        "", "text/tab-separated-values", "url\nhttp://a.example/\n",
        BatchManifest.Digest(first: 11_293_427_493_253_864_546, second: 13_754_079_038_482_058_077, count: 47)
      ),
    ])
  func submission(query: String, type: String, body: String, stored: BatchManifest.Digest) async throws {
    try await TestCoordinator.run { coordinator in
      var headers = Self.headers
      headers["Ignareo-Secrets"] = #"{"A":"hidden-value"}"#
      headers["Ignareo-Default-Name"] = "any"
      _ = try await coordinator.send("POST", "/batches" + query, body: body, type: type, headers: headers)
      #expect(Self.digest(coordinator.service.keys.submissions[Self.key]) == stored)
    }
  }

  @Test("added tasks and items have the digests that 0.6.0 stored")
  func additions() async throws {
    try await TestCoordinator.run { coordinator in
      _ = try await coordinator.send("PUT", "/queues/q")
      _ = try await coordinator.send(
        "POST", "/queues/q/tasks?priority=1", body: Self.line, type: Self.ndjson, headers: Self.headers)
      _ = try await coordinator.send("POST", "/pools/p/items?reuse=2", body: "[1]", headers: Self.headers)
      let keys = coordinator.service.keys.additions
      let queue = try #require(coordinator.service.queues["q"]).membership.queue
      let tasks = BatchManifest.Digest(first: 13_276_288_522_582_895_503, second: 17_115_180_988_381_057_729, count: 33)
      #expect(keys.find(Self.key, in: .queue(queue))?.entry.fingerprint == tasks.fingerprint)
      let pool = try #require(coordinator.service.pools["p"]).id
      let items = BatchManifest.Digest(first: 6_460_239_569_506_353_465, second: 9_716_704_470_898_249_743, count: 20)
      #expect(keys.find(Self.key, in: .batchOrPool(pool))?.entry.fingerprint == items.fingerprint)
    }
  }

  /// The words come from Python's `hashlib`, read as little-endian.
  @Test("a key has the hash and the fingerprint that key logs store")
  func keyLog() throws {
    let queue = try #require(UUIDv7("01900000-0000-7000-8000-000000000001"))
    let hash = ScopedKey("k", owner: "shop").hash(in: .queue(queue))
    #expect(hash == KeyEntry.Hash(high: 17_793_724_015_777_523_809, low: 8_481_328_575_493_709_681))
    #expect(BatchManifest.Digest(first: 0b1100, second: 0b1010, count: 9).fingerprint == 0b0110)
  }

  /// A retry's digest covers the ID of its batch, so the test states the hashed text.
  @Test(
    "a retry hashes the text that 0.6.0 hashed",
    arguments: [
      ("status=cancelled&name=again", nil, "lines?name=again&status=cancelled\n"),
      ("listed=true", #"{"indexes":[0],"secrets":{}}"#, "lines?listed=true\n" + #"{"indexes":[0]}"#),
    ])
  func retry(query: String, body: String?, text: String) async throws {
    try await TestCoordinator.run { coordinator in
      let batch = try await coordinator.submit(#"[{"task":"echo"}]"#)
      _ = try await coordinator.send("DELETE", batch)
      _ = try await coordinator.done(batch)
      _ = try await coordinator.send("POST", "\(batch)/retry?\(query)", body: body, headers: Self.headers)
      var stored = BodyDigest()
      stored.update(ArraySlice("\(batch)/retry \(text)".utf8))
      #expect(Self.digest(coordinator.service.keys.submissions[Self.key]) == stored.value)
    }
  }

  @Test(
    "a queue's options have the digest that 0.6.0 stored",
    arguments: [
      ("", nil, "603f0f17d5f35e3e"),
      (
        "?attempts=3&stop_after=9", #"{"hold":true,"defaults":{"priority":1},"secrets":{"A":"hidden-value"}}"#,
        "11395e3ead4f14df"
      ),
    ])
  func queue(query: String, body: String?, stored: String) async throws {
    try await TestCoordinator.run { coordinator in
      _ = try await coordinator.send("PUT", "/queues/q" + query, body: body)
      #expect(coordinator.service.queues["q"]?.membership.optionsDigest == stored)
    }
  }
}
