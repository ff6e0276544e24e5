import Clockwork
import Net
import Testing

@testable import Coordinator

@Suite struct LostKeysTests {
  @Test("a lost idempotency key is refused for its own client and route, until its last record expires")
  func lifetime() throws {
    var lost = LostKeys()
    let key = ScopedKey("may", owner: "billing")
    let records = [1, 2].map { UUIDv7(at: Timestamp(milliseconds: $0), random: 1, 1) }
    lost.insert(key, record: records[0], lostAt: 10)
    lost.insert(key, record: records[1], lostAt: 20)
    try lost.check(ScopedKey("may", owner: "reports"))
    try lost.check(KeyScope.pool(name: "p", id: nil).qualify(key))
    #expect([15, 15].map { lost.removeFirst(lostBefore: $0) } == [records[0], nil])
    #expect(throws: Problem.self) { try lost.check(key) }
    #expect(lost.removeFirst(lostBefore: 25) == records[1])
    try lost.check(key)
  }
}
