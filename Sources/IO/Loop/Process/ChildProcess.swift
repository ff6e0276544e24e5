import CLinux
import Glibc

/// Receives the events of a `ChildProcess`, on the event loop's thread.
package protocol ChildProcessDelegate: AnyObject {
  /// Called with the child's output. `bytes` points into the loop's receive buffer and is valid only during the call,
  /// so copy any bytes that are needed later.
  func child(_ child: ChildProcess, wrote bytes: Span<UInt8>, to stream: ChildProcess.Stream)
  /// Called when stdout or stderr reaches EOF, or when stdin has no reader left. The child may still be running.
  func child(_ child: ChildProcess, closed stream: ChildProcess.Stream)
  /// Called when the stdin queue falls to the low watermark after `isCongested` was true.
  func childDrained(_ child: ChildProcess)
  /// The last callback. All of the child's output has been delivered, and the rest of its process group has been
  /// killed.
  func child(_ child: ChildProcess, ended end: ProcessTermination)
}

/// A child process that runs in its own process group and is driven by an event loop. Writes to its stdin are queued;
/// its output and its exit are reported to the delegate.
///
/// The object keeps itself alive until the child is reaped, so it never leaves a zombie. It sends no signal after
/// reaping, because the PID may have been reused.
///
/// Guarded by: the loop's thread; each entry point asserts it.
package final class ChildProcess: @unchecked Sendable {
  package enum Stream: Sendable { case input, output, errors }

  private enum State {
    case running
    /// SIGTERM was sent to the process group. The timer sends SIGKILL when the grace period ends.
    case terminating(LoopTimer)
    /// The grace period ended, and SIGKILL was sent to the process group.
    case killed
    /// The child exited after SIGTERM and is not reaped yet. Other processes in its group still have its stdout or
    /// stderr open, and may exit on their own until the timer fires.
    case awaitingGroupExit(LoopTimer)
    case reaping
    case reaped
  }

  private static let spawnCounter = Lock(0)
  /// The number of children that this process has spawned. Safe to read from any thread.
  static var spawnCount: Int { spawnCounter.withLock { $0 } }

  package let loop: EventLoop
  package let pid: Int32
  package weak var delegate: (any ChildProcessDelegate)?
  private var state = State.running
  private var input: PipeWriter?
  private var output: PipeReader?
  private var errors: PipeReader?
  /// The write end of a pipe that lets the child detect this process's death: when it closes, the kernel sends
  /// `ProcessCommand.parentDeathSignal` to the child's process group. It is closed when the child is reaped.
  private let lifeline: Int32?
  private var exitWatch: ExitWatch?
  /// The number of bytes written to stdin that the child never read. Set when the child is reaped.
  package private(set) var unreadBytes = 0

  /// Spawns the child.
  ///
  /// - Parameter usesPidfd: pass false to poll for the exit instead of using a pidfd, as on kernels without pidfds.
  /// - Throws: if a resource limit is reached or the program cannot be executed. No process or descriptor is leaked.
  package init(_ command: ProcessCommand, on loop: EventLoop, usesPidfd: Bool = true) throws(LoopError) {
    loop.assertCurrent()
    self.loop = loop
    let streams = try ChildStreams(for: command)
    do throws(LoopError) {
      pid = try command.spawn(streams.descriptors(for: command))
    } catch {
      streams.close()
      throw error
    }
    Self.spawnCounter.withLock { $0 += 1 }
    lifeline = streams.lifeline?.parentEnd
    if let lifeline = streams.lifeline, let signal = command.parentDeathSignal {
      // Set `O_ASYNC` on the read end, so that the kernel signals the child's group when the write end closes. The
      // setting belongs to the open file description, so it persists in the child after the parent closes its copy. If
      // the kernel refuses it, the child can still detect the parent's death by EOF on stdin.
      _ = shim_signal_group_at_close(lifeline.childEnd, pid, signal)
    }
    streams.closeChildEnds()
    exitWatch = ExitWatch(pid, on: loop, usesPidfd: usesPidfd) { [self] isReapable in exited(isReapable) }
    attach(streams)
  }

  /// Registers the parent's pipe ends with the loop. This must not fail, because the child is already running, so a
  /// pipe that cannot be registered is treated as closed by the child.
  private func attach(_ streams: ChildStreams) {
    if let pipe = streams.input {
      input = try? PipeWriter(
        pipe.parentEnd, on: loop, onDrained: { [unowned self] in delegate?.childDrained(self) },
        onBroken: { [unowned self] in delegate?.child(self, closed: .input) })
      if input == nil { closeUnregistered(pipe, .input) }
    }
    if let pipe = streams.output {
      output = reader(of: pipe, .output)
      if output == nil { closeUnregistered(pipe, .output) }
    }
    if let pipe = streams.errors {
      errors = reader(of: pipe, .errors)
      if errors == nil { closeUnregistered(pipe, .errors) }
    }
  }

  private func reader(of pipe: ChildPipe, _ stream: Stream) -> PipeReader? {
    try? PipeReader(
      pipe.parentEnd, on: loop, onData: { [unowned self] in delegate?.child(self, wrote: $0, to: stream) },
      onEnd: { [unowned self] in closed(stream) })
  }

  /// Closes a pipe that could not be registered. The delegate is notified asynchronously, not from inside `init`.
  private func closeUnregistered(_ pipe: ChildPipe, _ stream: Stream) {
    close(pipe.parentEnd)
    loop.execute { [self] in closed(stream) }
  }

  // MARK: Input

  package var isCongested: Bool { input?.isCongested ?? false }
  package var hasUnreadInput: Bool { input?.hasUnreadBytes ?? false }
  /// The total number of bytes passed to `write`, including those still queued.
  package var writtenBytes: Int { input?.writtenBytes ?? 0 }

  /// Lets `body` append directly to the stdin queue, and schedules a flush on the event loop.
  package func write(_ body: (inout [UInt8]) -> Void) { input?.write(body) }

  /// Closes the child's stdin once the queue has been flushed.
  package func closeInput() { input?.closeAfterFlush() }

  // MARK: Output

  /// Stops reading the child's stdout until `resumeOutput()`. This applies backpressure: the child blocks once the pipe
  /// is full.
  package func pauseOutput() { output?.pause() }

  package func resumeOutput() { output?.resume() }

  // MARK: Termination

  package var hasEnded: Bool { if case .reaped = state { true } else { false } }

  /// Sends a signal to the child's process group.
  package func send(_ signal: Int32) {
    loop.assertCurrent()
    switch state {
    case .running, .terminating, .killed, .awaitingGroupExit, .reaping:
      // If the child has moved to another process group, its original group may be empty, so signal it directly.
      if kill(-pid, signal) != 0 { kill(pid, signal) }
    case .reaped: break
    }
  }

  /// Sends SIGTERM to the process group, and SIGKILL after `gracePeriod`.
  package func terminate(gracePeriod: Duration) {
    loop.assertCurrent()
    guard case .running = state else { return }
    send(SIGTERM)
    state = .terminating(loop.schedule(after: gracePeriod) { [self] in killGroup() })
  }

  private func killGroup() {
    send(SIGKILL)
    if case .awaitingGroupExit = state { reap() } else { state = .killed }
  }

  /// Handles the child's exit.
  ///
  /// - Parameter isReapable: false if other code in this program has already reaped the child.
  private func exited(_ isReapable: Bool) {
    switch state {
    // Reap at once instead of waiting for EOF on the output pipes. Reaping kills the rest of the group, and a process
    // that has left the group could keep a pipe open forever.
    case .running, .killed: reap(isReapable)
    case .terminating(let timer) where hasOpenOutput && isReapable: state = .awaitingGroupExit(timer)
    case .terminating(let timer):
      timer.cancel()
      reap(isReapable)
    case .awaitingGroupExit, .reaping, .reaped: break
    }
  }

  private var hasOpenOutput: Bool { output?.isOpen == true || errors?.isOpen == true }

  private func closed(_ stream: Stream) {
    delegate?.child(self, closed: stream)
    if case .awaitingGroupExit(let timer) = state, !hasOpenOutput {
      timer.cancel()
      reap()
    }
  }

  /// Kills the rest of the process group, drains the output pipes, reaps the child and notifies the delegate.
  ///
  /// Nothing else would terminate the group's remaining processes. They are killed before `waitpid`, because until then
  /// the child's PID, which is also the group ID, cannot be reused.
  private func reap(_ isReapable: Bool = true) {
    state = .reaping
    if isReapable { send(SIGKILL) }
    output?.drainAndClose()
    errors?.drainAndClose()
    unreadBytes = input?.closeDiscardingUnread() ?? 0
    var status: Int32 = 0
    let end = waitpid(pid, &status, WNOHANG) == pid ? ProcessTermination(waitStatus: status) : .unknown
    if let lifeline { close(lifeline) }
    state = .reaped
    exitWatch = nil
    let delegate = delegate
    self.delegate = nil
    delegate?.child(self, ended: end)
  }
}
