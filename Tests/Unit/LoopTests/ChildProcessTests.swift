import Clockwork
import Glibc
import Loop
import Optimized
import Testing

/// A delegate that records a child process's output and exit. It is used only on the test's event loop.
private final class Listener: ChildProcessDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private(set) var output: [UInt8] = []
  private(set) var errors: [UInt8] = []
  private(set) var closed: [ChildProcess.Stream] = []
  private(set) var end: ProcessTermination?
  private(set) var drained = 0
  private var waiter: (condition: (Listener) -> Bool, continuation: UnsafeContinuation<Void, Never>)?

  var outputText: String { String(decoding: output, as: UTF8.self) }
  var errorText: String { String(decoding: errors, as: UTF8.self) }

  func child(_ child: ChildProcess, wrote bytes: Span<UInt8>, to stream: ChildProcess.Stream) {
    let copy = bytes.withUnsafeBufferPointer { Array($0) }
    if stream == .output { output += copy } else { errors += copy }
    wakeIfMet()
  }

  func child(_ child: ChildProcess, closed stream: ChildProcess.Stream) {
    closed.append(stream)
    wakeIfMet()
  }

  func childDrained(_ child: ChildProcess) {
    drained += 1
    wakeIfMet()
  }

  func child(_ child: ChildProcess, ended end: ProcessTermination) {
    self.end = end
    wakeIfMet()
  }

  func wait(until condition: @escaping (Listener) -> Bool) async {
    if condition(self) { return }
    await withUnsafeContinuation { waiter = (condition, $0) }
  }

  private func wakeIfMet() {
    guard let (condition, continuation) = waiter, condition(self) else { return }
    waiter = nil
    continuation.resume()
  }
}

private func onLoop(_ body: @escaping @Sendable (EventLoop) async throws -> Void) async throws {
  let loop = try EventLoop.start(name: "child-test")
  defer { loop.stop() }
  try await loop.spawn { () async throws -> Void in try await body(loop) }.value
}

/// Starts a shell command with stdin, stdout and stderr connected to pipes.
private func shell(
  _ line: String, _ loop: EventLoop, setting variables: [(name: String, value: String)] = [],
  watchesExit: Bool = true, change: (inout ProcessCommand) -> Void = { _ in }
) throws -> (ChildProcess, Listener) {
  var command = ProcessCommand.shell(line, environment: ProcessCommand.environment(setting: variables))
  command.input = .pipe
  command.output = .pipe
  command.errors = .pipe
  change(&command)
  let child = try ChildProcess(command, on: loop, usesPidfd: watchesExit)
  let listener = Listener()
  child.delegate = listener
  return (child, listener)
}

/// Returns whether a process with this PID exists, including as a zombie.
private func exists(_ pid: Int32) -> Bool { kill(pid, 0) == 0 }

@Suite(.timeLimit(.minutes(1))) struct ChildProcessTests {
  @Test("all of a process's output is delivered before its exit status")
  func outputs() async throws {
    try await onLoop { loop in
      let (child, listener) = try shell("echo out; echo err >&2; exit 7", loop)
      await listener.wait { $0.end != nil }
      #expect(listener.outputText == "out\n" && listener.errorText == "err\n")
      #expect(listener.end == .exited(status: 7))
      #expect("\(ProcessTermination.exited(status: 7))" == "ended with status 7")
      #expect(child.hasEnded && !exists(child.pid))
    }
  }

  @Test("three megabytes round-trip through a process under backpressure, and closing stdin ends it")
  func throughput() async throws {
    try await onLoop { loop in
      let (child, listener) = try shell("cat", loop)
      let payload = [UInt8](count: 3_000_000) { $0 * 31 }
      child.write { $0 += payload }
      #expect(child.isCongested && child.writtenBytes == payload.count)
      await listener.wait { $0.drained > 0 }
      child.closeInput()
      await listener.wait { $0.end != nil }
      #expect(listener.output == payload)
      #expect(listener.end == .exited(status: 0) && child.unreadBytes == 0)
    }
  }

  @Test("pausing stdout blocks the process, and all output is delivered after resuming")
  func paused() async throws {
    try await onLoop { loop in
      let (child, listener) = try shell("echo begun >&2; head -c 3000000 /dev/zero; echo through >&2", loop)
      child.pauseOutput()
      await listener.wait { $0.errorText.hasPrefix("begun") }
      #expect(listener.output.isEmpty && listener.errorText == "begun\n")
      child.resumeOutput()
      await listener.wait { $0.end != nil }
      #expect(listener.output.count == 3_000_000 && listener.errorText == "begun\nthrough\n")
    }
  }

  @Test(
    "input that a process never read is counted exactly, whether it is queued or in the pipe buffer",
    arguments: [7, 5_000_000])
  func unread(_ bytes: Int) async throws {
    try await onLoop { loop in
      let (child, listener) = try shell("exec head -c 5", loop)
      child.write { $0 += [UInt8](repeating: 0x61, count: 5 + bytes) }
      await listener.wait { $0.end != nil }
      #expect(listener.output.count == 5)
      #expect(child.unreadBytes == bytes)
    }
  }

  @Test("the delegate is notified when a running process closes its stdin or stdout")
  func closes() async throws {
    try await onLoop { loop in
      let (child, listener) = try shell("exec sleep 600 <&- >&-", loop)
      await listener.wait { $0.closed.count == 2 }
      #expect(Set(listener.closed.map { "\($0)" }) == ["input", "output"])
      child.write { $0 += [1, 2, 3] }
      child.send(SIGKILL)
      await listener.wait { $0.end != nil }
      #expect(listener.end == .killed(signal: SIGKILL) && child.unreadBytes == 3)
      #expect("\(ProcessTermination.killed(signal: SIGKILL))" == "was killed by signal 9 (Killed)")
    }
  }

  @Test("when a process exits, its process group is killed, including a grandchild that holds its stdout")
  func grandchild() async throws {
    try await onLoop { loop in
      let (_, listener) = try shell("sleep 600 & echo $!", loop)
      await listener.wait { $0.end != nil }
      #expect(listener.end == .exited(status: 0))
      let grandchild = try #require(Int32(listener.outputText.dropLast()))
      // The orphaned grandchild is reaped by another process, so only wait until it has stopped running.
      while isRunning(grandchild) { try await loop.sleep(for: .milliseconds(2)) }
    }
  }

  @Test("a terminated process group keeps its grace period even if its leader exits first")
  func gentle() async throws {
    try await onLoop { loop in
      let line = "sh -c 'trap \"echo cleaned up; exit\" TERM; echo ready; while :; do sleep 0.01; done' & read never"
      let (child, listener) = try shell(line, loop)
      await listener.wait { $0.outputText == "ready\n" }
      child.terminate(gracePeriod: .seconds(600))
      await listener.wait { $0.end != nil }
      #expect(listener.outputText == "ready\ncleaned up\n")
      #expect(listener.end == .killed(signal: SIGTERM))
    }
  }

  @Test(
    "a process that ignores SIGTERM is killed after the grace period, even if the group leader has exited",
    arguments: ["", " & read never"])
  func stubborn(_ ending: String) async throws {
    try await onLoop { loop in
      let line = "sh -c 'trap \"\" TERM; echo ready; while :; do sleep 0.01; done'" + ending
      let (child, listener) = try shell(line, loop)
      await listener.wait { $0.outputText == "ready\n" }
      child.terminate(gracePeriod: .milliseconds(20))
      await listener.wait { $0.end != nil }
      #expect(listener.outputText == "ready\n" && !exists(child.pid))
      child.send(SIGKILL)  // The child was reaped, so this does nothing.
    }
  }

  @Test("a killed process is reported at once, even if a process that left its group still holds its stdout")
  func killedNextToStranger() async throws {
    try await onLoop { loop in
      let line = "trap '' TERM; setsid sh -c 'echo $$; exec sleep 600' & while :; do sleep 0.01; done"
      let (child, listener) = try shell(line, loop)
      await listener.wait { $0.outputText.hasSuffix("\n") }
      let stranger = try #require(Int32(listener.outputText.dropLast()))
      child.terminate(gracePeriod: .milliseconds(20))
      await listener.wait { $0.end != nil }
      #expect(listener.end == .killed(signal: SIGKILL) && isRunning(stranger))
      kill(stranger, SIGKILL)
    }
  }

  @Test("without a pidfd, a process's exit is detected by polling")
  func looking() async throws {
    try await onLoop { loop in
      let (child, listener) = try shell("echo out; exit 3", loop, watchesExit: false)
      await listener.wait { $0.end != nil }
      #expect(listener.end == .exited(status: 3) && listener.outputText == "out\n")
      #expect(!exists(child.pid))
    }
  }

  @Test("a child has no blocked or ignored signals, only descriptors 0 to 2, and the given environment")
  func cleanSlate() async throws {
    try await onLoop { loop in
      Signals.block([SIGTERM, SIGUSR1])
      let leak = dup(0)
      defer { close(leak) }
      let (_, listener) = try shell(
        "sed -n 's/^Sig\\(Blk\\|Ign\\):.//p' /proc/self/status; ls /proc/$$/fd; echo \"$MARK\"", loop,
        setting: [("MARK", "ä b")])
      await listener.wait { $0.end != nil }
      let lines = listener.outputText.split(separator: "\n")
      // The C library reserves signals 32 and 33.
      for mask in lines.prefix(2) { #expect(UInt64(mask, radix: 16).map { $0 & 0x7fff_ffff } == 0, "\(mask)") }
      #expect(lines.dropFirst(2) == ["0", "1", "2", "ä b"])
    }
  }

  @Test("a missing executable is an error that gives the path and the cause, and leaks no descriptor")
  func missing() async throws {
    try await onLoop { loop in
      let before = openDescriptors()
      var command = ProcessCommand(executable: "/nowhere/program", arguments: ["program"], environment: [])
      command.input = .pipe
      command.output = .pipe
      command.errors = .null
      command.parentDeathSignal = SIGTERM
      let error = #expect(throws: LoopError.self) { try ChildProcess(command, on: loop) }
      #expect("\(error!)".contains("/nowhere/program") && "\(error!)".contains("no such file"))
      #expect(openDescriptors() == before)
    }
  }

  @Test("fifty processes leak no descriptor and leave no zombie, even if the caller drops its references")
  func nothingLeft() async throws {
    try await onLoop { loop in
      let before = openDescriptors()
      var listeners: [Listener] = []
      var pids: [Int32] = []
      for _ in 0..<50 {
        let (child, listener) = try shell("cat; exit 1", loop) { $0.parentDeathSignal = SIGTERM }
        child.write { $0 += Array("hello".utf8) }
        child.closeInput()
        listeners.append(listener)
        pids.append(child.pid)
      }
      for listener in listeners { await listener.wait { $0.end == .exited(status: 1) } }
      #expect(listeners.allSatisfy { $0.outputText == "hello" })
      #expect(openDescriptors() == before)
      #expect(!pids.contains(where: exists))
    }
  }

  @Test("a flood of output does not starve the event loop, and the process can still be terminated")
  func flood() async throws {
    try await onLoop { loop in
      let (child, listener) = try shell("exec yes", loop)
      await listener.wait { $0.output.count > 1 << 20 }
      await loop.yield()
      child.terminate(gracePeriod: .seconds(600))
      await listener.wait { $0.end != nil }
      #expect(listener.end == .killed(signal: SIGTERM))
    }
  }

  @Test("a process group is signaled when its parent dies, even if its stdin is not a pipe")
  func lifeline() async throws {
    try await onLoop { loop in
      let before = writingPipes()
      let (child, listener) = try shell("sleep 600 | sleep 600", loop) {
        $0.input = .null
        $0.parentDeathSignal = SIGTERM
      }
      // Simulate the death of this process by closing the only new pipe that it can write to, as the kernel would.
      let lifeline = try #require(writingPipes().subtracting(before).first)
      let null = open("/dev/null", O_WRONLY)
      dup2(null, lifeline)
      close(null)
      await listener.wait { $0.end != nil }
      #expect(listener.end == .killed(signal: SIGTERM))
      #expect(!exists(child.pid))
    }
  }
}

private func isRunning(_ pid: Int32) -> Bool {
  guard let file = fopen("/proc/\(pid)/stat", "r") else { return false }
  defer { fclose(file) }
  var bytes = [UInt8](repeating: 0, count: 512)
  let count = fread(&bytes, 1, bytes.count, file)
  let text = String(decoding: bytes[..<count], as: UTF8.self)
  return text.split(separator: ")").last?.first { $0 != " " } != "Z"
}

/// Counts the open pipes and pidfds. Other kinds of descriptors are ignored, because other tests in this process open
/// them.
private func openDescriptors() -> Int { descriptors { $0.hasPrefix("pipe:") || $0.contains("pidfd") }.count }

private func writingPipes() -> Set<Int32> {
  Set(descriptors { $0.hasPrefix("pipe:") }.filter { fcntl($0, F_GETFL) & O_ACCMODE == O_WRONLY })
}

private func descriptors(where isWanted: (String) -> Bool) -> [Int32] {
  (0..<4096).filter { descriptor in
    var bytes = [UInt8](repeating: 0, count: 256)
    let count = bytes.withUnsafeMutableBytes {
      readlink("/proc/self/fd/\(descriptor)", $0.baseAddress!.assumingMemoryBound(to: CChar.self), 256)
    }
    return count > 0 && isWanted(String(decoding: bytes[..<count], as: UTF8.self))
  }
}
