import Glibc
import Testing

@testable import Ignareo

@Suite("A node embedded in a user's program", .serialized) struct RoleThreadTests {
  private static func handler(of number: Int32) -> UInt {
    var action = sigaction()
    sigaction(number, nil, &action)
    return unsafeBitCast(action.__sigaction_handler, to: UInt.self)
  }

  @Test(
    "a node handles the program's signals while it runs, and restores the previous handlers afterward",
    arguments: [false, true])
  func signals(ignoresInterrupt: Bool) async {
    var inherited = sigaction()
    sigaction(SIGINT, nil, &inherited)
    defer { sigaction(SIGINT, &inherited, nil) }
    if ignoresInterrupt { signal(SIGINT, SIG_IGN) }
    let before = [SIGTERM, SIGINT].map(Self.handler)
    let status = await RoleThread.run {
      zip([SIGTERM, SIGINT], before).allSatisfy { Self.handler(of: $0) != $1 } ? 7 : 1
    }
    #expect(status == 7)
    #expect([SIGTERM, SIGINT].map(Self.handler) == before)
  }
}
