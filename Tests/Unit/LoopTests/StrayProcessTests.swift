import Glibc
import Testing

@testable import Loop

@Suite("Stray processes") struct StrayProcessTests {
  @Test(
    "the watchdog ends a marked process when the parent dies, even in a new session or with no environment",
    arguments: ["sleep 60", "env -i sleep 60"])
  func killed(line: String) async throws {
    let loop = try EventLoop.start(name: "strays")
    defer { loop.stop() }
    let hasEnded = try await loop.spawn { () async throws -> Bool in
      let mark = ProcessMark("IGNAREO_TEST_KEEPER")
      var command = ProcessCommand(
        executable: "/bin/sh", arguments: ["sh", "-c", "read -r word; exec setsid --wait \(line)"],
        environment: [mark.environmentEntry, "PATH=/bin:/usr/bin"])
      command.input = .pipe
      command.mark = mark
      let stray = try ChildProcess(command, on: loop)
      // The child waits for this line, so it continues only after it is marked, like a worker that waits for its first
      // task.
      stray.write { $0 += "go\n".utf8 }
      let keeper = try StrayWatchdog(of: mark, on: loop)
      keeper.simulateParentDeath()
      for _ in 0..<1_000 where !stray.hasEnded { try await loop.sleep(for: .milliseconds(10)) }
      await keeper.close()
      return stray.hasEnded
    }.value
    #expect(hasEnded)
  }

  @Test("processes with the given mark are terminated, and those with another mark keep running")
  func marked() async throws {
    let loop = try EventLoop.start(name: "strays")
    defer { loop.stop() }
    let mark = ProcessMark("IGNAREO_TEST_MARK")
    let other = ProcessMark("IGNAREO_TEST_MARK")
    let (stray, bystander) = try await loop.spawn { () async throws -> (ChildProcess, ChildProcess) in
      func sleeper(_ mark: ProcessMark) throws -> ChildProcess {
        let command = ProcessCommand(
          executable: "/bin/sleep", arguments: ["sleep", "60"], environment: [mark.environmentEntry])
        return try ChildProcess(command, on: loop)
      }
      return (try sleeper(mark), try sleeper(other))
    }.value
    try await BlockingCall.run("strays", on: loop) { StrayProcesses.terminate(with: mark, gracePeriod: .seconds(10)) }
    let hasEnded = await loop.spawn { () async -> Bool in
      for _ in 0..<1_000 where !stray.hasEnded { try? await loop.sleep(for: .milliseconds(10)) }
      return stray.hasEnded && !bystander.hasEnded
    }.value
    #expect(hasEnded)
    await loop.spawn { () async -> Void in
      bystander.send(SIGKILL)
      for _ in 0..<1_000 where !bystander.hasEnded { try? await loop.sleep(for: .milliseconds(10)) }
    }.value
  }
}
