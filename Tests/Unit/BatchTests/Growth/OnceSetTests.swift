import Clockwork
import Messages
import Testing

@testable import Batch

@Suite struct OnceSetTests {
  @Test("a OnceSet agrees with a Set across many splits")
  func agrees() {
    var generator = SplitMix64(seed: 1)
    var set = OnceSet()
    var model = Set<OnceKey>()
    func key() -> OnceKey { OnceKey(hash: TaskKey.mix(UInt64.random(in: 1...90_000, using: &generator))) }
    var disagreements = 0
    for _ in 0..<60_000 {
      let added = key()
      let asked = key()
      if set.insert(added) != model.insert(added).inserted { disagreements += 1 }
      if set.contains(asked) != model.contains(asked) { disagreements += 1 }
    }
    #expect(disagreements == 0 && set.count == model.count && model.allSatisfy(set.contains))
  }

  @Test("keys with the same high bits are all kept")
  func clustered() {
    var set = OnceSet()
    let keys = (1...5_000).map { OnceKey(hash: $0) }
    for key in keys { set.insert(key) }
    #expect(set.count == keys.count && keys.allSatisfy(set.contains) && !set.contains(OnceKey(hash: 5_001)))
  }
}
