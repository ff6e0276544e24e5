import Clockwork
import Glibc
import TimerProcess

/// Kills process trees at a deadline, even if no process runs at that time, as in a paused container. The trees
/// therefore cannot act when they resume.
///
/// Linux has no timer that signals another process, so two mechanisms are chained. A POSIX timer kills a helper
/// process. That closes the write end of a pipe, which makes the kernel send the signals in `PipeSignals`.
///
/// Guarded by: the loop's thread, except for `add` and `remove`, which any thread may call.
package final class KillTimer: ChildProcessDelegate, @unchecked Sendable {
  package enum Clock: Sendable {
    case monotonic
    /// Also runs while the machine is suspended.
    case boot

    fileprivate var id: clockid_t { self == .boot ? CLOCK_BOOTTIME : CLOCK_MONOTONIC }
    fileprivate var now: Instant { self == .boot ? BootClock.now : MonotonicClock.now }
  }

  private let clock: Clock
  private let helper: ChildProcess
  private let targets: Lock<KillTargets>
  private var deadline = Instant.distantFuture
  /// Whether the helper could not start its timer.
  package private(set) var hasFailed = false

  /// - Parameter watchdog: kills those descendants of the trees that `follow` has not seen.
  package init(_ clock: Clock, notifying watchdog: StrayWatchdog?, on loop: EventLoop) throws(LoopError) {
    let pipe = try ChildPipe(.fromChild)
    let signals = PipeSignals(readEnd: pipe.parentEnd)
    var command = ProcessCommand(
      executable: "/proc/self/exe", arguments: [String(cString: timer_process_name()), "\(clock.id)"],
      environment: ProcessCommand.environment())
    command.input = .pipe
    command.output = .pipe
    command.errors = .file(File(adopting: pipe.childEnd, name: "the timer's pipe"))
    helper = try ChildProcess(command, on: loop)
    self.clock = clock
    targets = Lock(KillTargets(signals, watchdog: watchdog?.processGroup))
    helper.delegate = self
  }

  deinit { helper.loop.execute { [helper] in helper.closeInput() } }

  /// Whether the helper is ready. Used by tests.
  var isArmed: Bool { targets.withLock { $0.isArmed } }

  package var hasExpired: Bool { helper.hasEnded || deadline <= clock.now }

  /// Replaces the deadline.
  package func expire(after delay: Duration) {
    deadline = clock.now + delay
    helper.write { bytes in withUnsafeBytes(of: deadline.nanoseconds) { bytes += $0 } }
  }

  /// A tree is a target until it has been removed as often as it was added.
  package func add(_ tree: ProcessTree) { targets.withLock { $0.add(tree) } }

  package func remove(_ tree: ProcessTree) { targets.withLock { $0.remove(tree) } }

  /// Extends the kill to the descendants that have left their tree's process group.
  package func follow(_ groups: MarkedGroups) { targets.withLock { $0.follow(groups) } }

  // A helper that fails to start exits too, which must not kill any process.
  package func child(_ child: ChildProcess, wrote bytes: Span<UInt8>, to stream: ChildProcess.Stream) {
    targets.withLock { $0.arm() }
  }

  package func child(_ child: ChildProcess, closed stream: ChildProcess.Stream) {}
  package func childDrained(_ child: ChildProcess) {}
  package func child(_ child: ChildProcess, ended end: ProcessTermination) { hasFailed = !end.wasSignaled }
}

/// The process groups that a `KillTimer` signals.
private struct KillTargets {
  private let signals: PipeSignals
  private let watchdog: pid_t?
  private var trees: [ProcessTree: (count: Int, groups: [pid_t])] = [:]
  private(set) var isArmed = false

  /// Each group costs a file descriptor.
  private static let maxGroupsPerTree = 16

  init(_ signals: PipeSignals, watchdog: pid_t?) {
    self.signals = signals
    self.watchdog = watchdog
  }

  mutating func arm() {
    isArmed = true
    if let watchdog { signals.add(watchdog, signal: StrayWatchdog.sweepSignal) }
    for tree in trees.keys { setGroups([tree.leader], of: tree) }
  }

  mutating func add(_ tree: ProcessTree) {
    trees[tree, default: (0, [])].count += 1
    if trees[tree]?.count == 1 { setGroups([tree.leader], of: tree) }
  }

  mutating func remove(_ tree: ProcessTree) {
    trees[tree]?.count -= 1
    guard trees[tree]?.count == 0 else { return }
    setGroups([], of: tree)
    trees[tree] = nil
  }

  mutating func follow(_ marked: MarkedGroups) {
    for tree in trees.keys {
      let others = marked[tree.mark].subtracting([tree.leader]).sorted()
      setGroups([tree.leader] + others.prefix(Self.maxGroupsPerTree - 1), of: tree)
    }
  }

  private mutating func setGroups(_ groups: [pid_t], of tree: ProcessTree) {
    guard isArmed, let old = trees[tree]?.groups else { return }
    for group in old where !groups.contains(group) { signals.remove(group) }
    for group in groups { signals.add(group, signal: SIGKILL) }
    trees[tree]?.groups = groups
  }
}
