import Clockwork
import Testing

@testable import Coordinator

@Suite struct JournalKeyTests {
  @Test("secrets decrypt only with their key, for their batch, and unaltered")
  func binding() {
    let key = JournalKey(material: [1])
    let other = JournalKey(material: [2])
    let batch = JournalEngineTests.batch
    let otherBatch = UUIDv7(at: Timestamp(milliseconds: 1), random: 1, 1)
    let plain = Array("a planted secret".utf8)
    let encrypted = key.encrypt(plain, for: batch)
    #expect(key.decrypt(encrypted[...], for: batch) == plain)
    #expect(!encrypted.contains(plain) && encrypted != key.encrypt(plain, for: batch))
    #expect(other.decrypt(encrypted[...], for: batch) == nil && other.id != key.id)
    #expect(key.decrypt(encrypted[...], for: otherBatch) == nil)
    for size in 0..<encrypted.count { #expect(key.decrypt(encrypted.prefix(size), for: batch) == nil) }
  }
}
