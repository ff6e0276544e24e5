import Glibc
import Testing

@testable import Loop

@Suite("Kill timer") struct KillTimerTests {
  private static func sleeper(on loop: EventLoop) throws -> (child: ChildProcess, tree: ProcessTree) {
    var command = ProcessCommand(executable: "/bin/sleep", arguments: ["sleep", "60"], environment: [])
    let mark = ProcessMark("IGNAREO_TEST_TIMER").subID(1)
    command.mark = mark
    let child = try ChildProcess(command, on: loop)
    return (child, ProcessTree(child, mark: mark))
  }

  private static func wait(on loop: EventLoop, until isDone: () -> Bool) async throws {
    for _ in 0..<3_000 where !isDone() { try await loop.sleep(for: .milliseconds(10)) }
  }

  @Test(
    "kills the trees that were added more often than removed, even stopped ones",
    arguments: [KillTimer.Clock.monotonic, .boot])
  func targets(clock: KillTimer.Clock) async throws {
    let loop = try EventLoop.start(name: "timer")
    defer { loop.stop() }
    let ended = try await loop.spawn { () async throws -> [Bool] in
      let all = try (0..<3).map { _ in try Self.sleeper(on: loop) }
      defer { for (child, _) in all { child.send(SIGKILL) } }
      let timer = try KillTimer(clock, notifying: nil, on: loop)
      for index in [0, 0, 1] { timer.add(all[index].tree) }
      try await Self.wait(on: loop) { timer.isArmed }
      for index in [0, 1] { timer.remove(all[index].tree) }
      all[0].child.send(SIGSTOP)
      timer.expire(after: .milliseconds(1))
      try await Self.wait(on: loop) { all[0].child.hasEnded }
      try await loop.sleep(for: .milliseconds(100))
      #expect(timer.hasExpired && !timer.hasFailed)
      return all.map(\.child.hasEnded)
    }.value
    #expect(ended == [true, false, false])
  }

  @Test("kills no process after it was renewed or released", arguments: [false, true])
  func spared(isReleased: Bool) async throws {
    let loop = try EventLoop.start(name: "timer")
    defer { loop.stop() }
    let hasEnded = try await loop.spawn { () async throws -> Bool in
      let (child, tree) = try Self.sleeper(on: loop)
      defer { child.send(SIGKILL) }
      var timer: KillTimer? = try KillTimer(.monotonic, notifying: nil, on: loop)
      timer?.add(tree)
      try await Self.wait(on: loop) { timer?.isArmed == true }
      timer?.expire(after: .seconds(1))
      if isReleased { timer = nil } else { timer?.expire(after: .seconds(60)) }
      try await loop.sleep(for: .milliseconds(1_300))
      return withExtendedLifetime(timer) { child.hasEnded }
    }.value
    #expect(!hasEnded)
  }
}
