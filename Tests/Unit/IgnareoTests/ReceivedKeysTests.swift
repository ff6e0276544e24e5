import Messages
import Testing

@testable import Ignareo

@Suite struct ReceivedKeysTests {
  private let sender = ShardSender(name: "c", epoch: 1, token: 5)

  @Test("a cached deduplication key applies only to its batch and its coordinator process")
  func scopes() {
    let cache = ReceivedKeys()
    let key = OnceKey("http://a.example/".utf8)
    #expect(!cache.scope(batch: "a", from: sender).contains(key))
    cache.scope(batch: "a", from: sender).insert(key)
    #expect(cache.scope(batch: "a", from: sender).contains(key))
    #expect(!cache.scope(batch: "b", from: sender).contains(key))
    for other in [ShardSender(name: "c", epoch: 2, token: 5), ShardSender(name: "c", epoch: 1, token: 6)] {
      #expect(!cache.scope(batch: "a", from: other).contains(key))
    }
  }

  @Test("a full cache evicts keys and has no false positives")
  func eviction() {
    let scope = ReceivedKeys(capacity: 8).scope(batch: "a", from: sender)
    let keys = (0..<1_000).map { OnceKey("\($0)".utf8) }
    for key in keys[..<500] { scope.insert(key) }
    #expect(keys[..<500].count(where: scope.contains) == 8)
    #expect(keys[500...].count(where: scope.contains) == 0)
  }
}
