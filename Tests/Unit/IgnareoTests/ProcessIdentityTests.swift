import Testing

@testable import Ignareo

@Suite struct ProcessIdentityTests {
  @Test("a node keeps its identity under load, and gets a new one after each stall long enough to look like a crash")
  func stalls() {
    var identity = ProcessIdentity()
    let numbers = [0, 1, 8, 8, 0, 8].map { identity.update(lag: .seconds($0)) }
    #expect(zip(numbers, numbers.dropFirst()).map { $0 != $1 } == [false, true, false, false, true])
  }
}
