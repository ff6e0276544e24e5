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
  /// Called after the child has exited; no callback follows. By then, all of the child's output has been delivered, and
  /// any other processes in its process group have been sent SIGKILL, unless the command has `sparesGroup`.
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
    /// The child exited after SIGTERM and is not reaped yet. Its stdout or stderr pipe is still open, usually because
    /// other processes in its group have inherited it. They get the rest of the grace period to exit; then the timer
    /// sends SIGKILL.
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
  /// The write end of a pipe whose read end the child inherits. If this process dies, the write end closes, and the
  /// kernel sends `ProcessCommand.parentDeathSignal` to the child's process group. Normally it stays open until the
  /// child is reaped. Nil if the command has no `parentDeathSignal`.
  private let lifeline: Int32?
  private let sparesGroup: Bool
  /// A copy of the lifeline's read end, through which its signal can be turned off. Nil unless `sparesGroup` is set.
  private var lifelineSwitch: Int32?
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
    sparesGroup = command.sparesGroup
    if let lifeline = streams.lifeline, let signal = command.parentDeathSignal {
      // Set `O_ASYNC` on the read end, so that the kernel signals the child's group when the write end closes. The
      // setting belongs to the open file description, so it persists in the child after the parent closes its copy of
      // the read end. A failure is ignored: a child whose stdin is a pipe can still detect the parent's death by EOF.
      _ = shim_signal_group_at_close(lifeline.childEnd, pid, signal)
      if sparesGroup { lifelineSwitch = fcntl(lifeline.childEnd, F_DUPFD_CLOEXEC, 0) }
    }
    streams.closeChildEnds()
    exitWatch = ExitWatch(pid, on: loop, usesPidfd: usesPidfd) { [self] isReapable in handleExit(isReapable) }
    attach(streams)
  }

  /// Registers the parent's pipe ends with the loop. It does not throw, because the child is already running. A pipe
  /// that cannot be registered is closed and reported as if the child had closed it.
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
      onEnd: { [unowned self] in handleStreamClosed(stream) })
  }

  /// Closes a pipe that could not be registered. The delegate is notified asynchronously, not from inside `init`.
  private func closeUnregistered(_ pipe: ChildPipe, _ stream: Stream) {
    close(pipe.parentEnd)
    loop.execute { [self] in handleStreamClosed(stream) }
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

  /// Sends a signal to the child's process group. Does nothing once the child is reaped.
  package func send(_ signal: Int32) {
    loop.assertCurrent()
    switch state {
    case .running, .terminating, .killed, .awaitingGroupExit, .reaping:
      // Signaling the group fails if it is empty, which can happen when the child has moved to another process group.
      // In that case, signal the child by its PID.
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
  private func handleExit(_ isReapable: Bool) {
    switch state {
    // Reap at once instead of waiting for EOF on the output pipes. EOF may never come, because a descendant that has
    // left the process group can keep a pipe open. Descendants that are still in the group are killed by `reap`.
    case .running, .killed: reap(isReapable)
    case .terminating(let timer) where hasOpenOutput && isReapable: state = .awaitingGroupExit(timer)
    case .terminating(let timer):
      timer.cancel()
      reap(isReapable)
    case .awaitingGroupExit, .reaping, .reaped: break
    }
  }

  private var hasOpenOutput: Bool { output?.isOpen == true || errors?.isOpen == true }

  private func handleStreamClosed(_ stream: Stream) {
    delegate?.child(self, closed: stream)
    if case .awaitingGroupExit(let timer) = state, !hasOpenOutput {
      timer.cancel()
      reap()
    }
  }

  /// Kills the other processes in the child's group, drains the output pipes, reaps the child and notifies the
  /// delegate.
  ///
  /// Without the SIGKILL, those processes would keep running as orphans. It is sent before `waitpid`, because afterward
  /// the child's PID, which is also the group ID, could be reused by an unrelated process.
  ///
  /// - Parameter isReapable: false if other code has already reaped the child. No signal is sent in that case.
  private func reap(_ isReapable: Bool = true) {
    state = .reaping
    if isReapable, !sparesGroup { send(SIGKILL) }
    output?.drainAndClose()
    errors?.drainAndClose()
    unreadBytes = input?.closeDiscardingUnread() ?? 0
    var status: Int32 = 0
    let end = waitpid(pid, &status, WNOHANG) == pid ? ProcessTermination(waitStatus: status) : .unknown
    if let lifelineSwitch, end == .exited(status: 0) { _ = fcntl(lifelineSwitch, F_SETFL, 0) }
    for case let descriptor? in [lifeline, lifelineSwitch] { close(descriptor) }
    state = .reaped
    exitWatch = nil
    let delegate = delegate
    self.delegate = nil
    delegate?.child(self, ended: end)
  }
}
