import CLinux
import Clockwork
import Glibc

/// A set of epoll events: either the interest set of a file descriptor, or the events that are ready on it.
package struct Readiness: OptionSet, Sendable {
  package let rawValue: UInt32
  package init(rawValue: UInt32) { self.rawValue = rawValue }

  package static let read = Readiness(rawValue: UInt32(EPOLLIN.rawValue))
  package static let write = Readiness(rawValue: UInt32(EPOLLOUT.rawValue))
  /// The peer has shut down its sending side. A connection requests this event together with `read`, or without `read`
  /// while its reading is paused.
  package static let peerClosed = Readiness(rawValue: UInt32(EPOLLRDHUP.rawValue))
  /// An error or a hangup. epoll always reports these, even if they are not in the interest set.
  package static let failed = Readiness(rawValue: UInt32(EPOLLERR.rawValue) | UInt32(EPOLLHUP.rawValue))
}

/// A level-triggered epoll registration of a file descriptor with an event loop. The registration does not own the file
/// descriptor: the caller must close the descriptor after `cancel()`.
package final class Watch: @unchecked Sendable {
  // Guarded by: the event loop's thread; each entry point asserts it.
  package let descriptor: Int32
  private let loop: EventLoop
  /// The `epoll_data` of this registration. The high 32 bits are its slot index in `Poller`, and the low 32 bits are
  /// that slot's generation.
  fileprivate var key: UInt64
  fileprivate var handler: ((Readiness) -> Void)?
  private(set) var interest: Readiness

  fileprivate init(
    _ descriptor: Int32, _ interest: Readiness, loop: EventLoop, key: UInt64, handler: @escaping (Readiness) -> Void
  ) {
    self.descriptor = descriptor
    self.interest = interest
    self.loop = loop
    self.key = key
    self.handler = handler
  }

  /// Replaces the interest set. Makes no system call if it is unchanged.
  package func update(_ interest: Readiness) {
    loop.assertCurrent()
    guard handler != nil, interest != self.interest else { return }
    self.interest = interest
    loop.poller.modify(self, interest)
  }

  /// Lets the handler also run in the middle of a long iteration of the event loop; see `UrgentWatches`. The handler
  /// must then tolerate spurious calls, because epoll may already have returned an event that the extra call handles
  /// first.
  package func makeUrgent() {
    loop.assertCurrent()
    if handler != nil { loop.poller.urgentWatches.add(self) }
  }

  func deliver(_ readiness: Readiness) { handler?(readiness) }

  /// Deregisters the file descriptor. The handler is never called again, even for an event that `epoll_wait` has
  /// already returned.
  package func cancel() {
    loop.assertCurrent()
    guard handler != nil else { return }
    handler = nil
    loop.poller.remove(self)
  }
}

extension EventLoop {
  /// Registers `descriptor` and calls `handler` whenever an event in `interest` is ready. Event loop thread only.
  package func watch(
    _ descriptor: Int32, _ interest: Readiness, handler: @escaping (Readiness) -> Void
  ) throws(LoopError) -> Watch {
    assertCurrent()
    return try poller.add(descriptor, interest, loop: self, handler: handler)
  }
}

/// An event loop's epoll instance, its registrations, and the eventfd that wakes the loop.
///
/// Each registration occupies a slot in `watches`. A slot has a generation, which is incremented whenever the slot is
/// freed. Each epoll event carries the slot index and the generation. An event for a canceled registration is therefore
/// recognized and dropped, even if the slot and the file descriptor number have been reused.
final class Poller: @unchecked Sendable {
  // Guarded by: the event loop's thread, except for `wakeUp()`, which the `isOpen` lock guards.
  private let epoll: Int32
  private let wakeUpDescriptor: Int32
  /// Whether the eventfd is still open. Once it is closed, another file may get the same descriptor number, so
  /// `wakeUp()` must not write to that number.
  private let isOpen = Lock(true)

  private var watches: [Watch?] = []
  private var generations: [UInt32] = []
  private var freeSlots: [Int] = []
  @exclusivity(unchecked) private var events = [epoll_event](
    repeating: epoll_event(), count: LoopLimits.maxEventsPerIteration)
  private var readyCount = 0
  /// The high-priority registrations, which are also polled in the middle of a long iteration.
  let urgentWatches = UrgentWatches()

  /// The `epoll_data` that identifies the eventfd.
  private static let wakeUpKey = UInt64.max

  init() throws(LoopError) {
    epoll = epoll_create1(Int32(EPOLL_CLOEXEC))
    guard epoll >= 0 else { throw LoopError(errno: errno, "epoll_create1") }
    wakeUpDescriptor = eventfd(0, Int32(EFD_CLOEXEC | EFD_NONBLOCK))
    guard wakeUpDescriptor >= 0 else { throw LoopError(errno: errno, "eventfd") }
    // The eventfd is edge-triggered: each write causes a new event, so its counter never has to be read to reset it.
    var event = epoll_event(events: Readiness.read.rawValue | EPOLLET.rawValue, data: epoll_data_t(u64: Self.wakeUpKey))
    guard epoll_ctl(epoll, EPOLL_CTL_ADD, wakeUpDescriptor, &event) == 0 else {
      throw LoopError(errno: errno, "epoll_ctl of the wake-up")
    }
  }

  /// Interrupts `epoll_wait`. Callable from any thread.
  func wakeUp() {
    isOpen.withLock { isOpen in
      var one: UInt64 = 1
      if isOpen { _ = write(wakeUpDescriptor, &one, 8) }
    }
  }

  func add(
    _ descriptor: Int32, _ interest: Readiness, loop: EventLoop, handler: @escaping (Readiness) -> Void
  ) throws(LoopError) -> Watch {
    let slot = freeSlots.popLast() ?? watches.count
    if slot == watches.count {
      watches.append(nil)
      generations.append(0)
    }
    let key = UInt64(slot) << 32 | UInt64(generations[slot])
    let watch = Watch(descriptor, interest, loop: loop, key: key, handler: handler)
    var event = epoll_event(events: interest.rawValue, data: epoll_data_t(u64: key))
    guard epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &event) == 0 else {
      freeSlots.append(slot)
      throw LoopError(errno: errno, "epoll_ctl add of descriptor \(descriptor)")
    }
    watches[slot] = watch
    return watch
  }

  func modify(_ watch: Watch, _ interest: Readiness) {
    var event = epoll_event(events: interest.rawValue, data: epoll_data_t(u64: watch.key))
    _ = epoll_ctl(epoll, EPOLL_CTL_MOD, watch.descriptor, &event)
  }

  func remove(_ watch: Watch) {
    let slot = Int(watch.key >> 32)
    watches[slot] = nil
    urgentWatches.remove(watch)
    generations[slot] &+= 1
    freeSlots.append(slot)
    // This fails harmlessly if the descriptor is already closed.
    _ = epoll_ctl(epoll, EPOLL_CTL_DEL, watch.descriptor, nil)
  }

  /// Blocks in `epoll_wait` until an event is ready or `deadline` passes. The timeout is computed from `now`. This
  /// method is never inlined, so that a profiler shows the idle time separately from the loop's work.
  @inline(never)
  func wait(until deadline: Instant, now: Instant) {
    // Round the timeout up to whole milliseconds: waking early would find no expired timer and busy-loop.
    let milliseconds: Int32 =
      deadline == .distantFuture
      ? -1 : deadline <= now ? 0 : Int32(clamping: (deadline.nanoseconds - now.nanoseconds + 999_999) / 1_000_000)
    readyCount = max(0, Int(epoll_wait(epoll, &events, Int32(events.count), milliseconds)))  // EINTR: no events.
  }

  /// Calls the handler of each ready event. Calls `afterEach` after every handler, and `afterBatch` after every
  /// `LoopLimits.eventsPerBatch` events.
  @inline(__always)
  func dispatch(afterEach: () -> Void, afterBatch: () -> Void) {
    for index in 0..<readyCount {
      let key = events[index].data.u64
      if key == Self.wakeUpKey { continue }
      let slot = Int(key >> 32)
      guard slot < watches.count, let watch = watches[slot], watch.key == key else { continue }
      watch.handler?(Readiness(rawValue: events[index].events))
      afterEach()
      if (index + 1) % LoopLimits.eventsPerBatch == 0 { afterBatch() }
    }
    readyCount = 0
  }

  /// Drops all registrations and closes the epoll instance and the eventfd. This cannot be left to `deinit`: a stopped
  /// event loop stays allocated, because Swift tasks that resume later still refer to it.
  func close() {
    watches = []
    urgentWatches.removeAll()
    isOpen.withLock { isOpen in
      guard isOpen else { return }
      isOpen = false
      _ = Glibc.close(wakeUpDescriptor)
      _ = Glibc.close(epoll)
    }
  }

  /// Closes the file descriptors of an event loop that never ran.
  deinit { close() }
}
