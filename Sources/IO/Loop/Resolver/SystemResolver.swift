import CLinux
import Clockwork
import Glibc
import Synchronization

/// A resolver that calls `getaddrinfo` on a bounded thread pool. That call blocks, and can take half a minute if a name
/// server does not respond.
final class SystemResolver: Sendable {
  typealias Outcome = Result<[SocketAddress], LoopError>

  static let shared = SystemResolver(getAddresses)

  /// The queued lookups and the number of pool threads. All threads take from this one queue, so a lookup never waits
  /// for a slow one while another thread is free.
  private struct Backlog {
    var lookups = FIFO<SystemLookup>()
    var threadCount = 0
  }

  private let backlog = Lock(Backlog())
  private let blockingLookup: @Sendable (String) -> Outcome

  init(_ blockingLookup: @escaping @Sendable (_ host: String) -> Outcome) { self.blockingLookup = blockingLookup }

  /// Queues a lookup, and starts another pool thread unless the pool is at its maximum size. Must be called on the
  /// thread of `loop`.
  ///
  /// - Parameters:
  ///   - timeout: the time limit from when a thread picks up the lookup. The wait for a thread is limited separately,
  ///     by `LoopLimits.resolverQueueTimeout`.
  ///   - completion: called once, asynchronously, on `loop`.
  func lookUp(_ host: String, on loop: EventLoop, timeout: Duration, completion: @escaping (Outcome) -> Void) {
    let lookup = SystemLookup(host, loop, timeout, completion)
    let (isQueued, needsThread) = backlog.withLock { backlog in
      guard backlog.lookups.count < LoopLimits.resolverQueueCapacity else { return (false, false) }
      backlog.lookups.append(lookup)
      guard backlog.threadCount < LoopLimits.maxResolverThreads else { return (true, false) }
      backlog.threadCount += 1
      return (true, true)
    }
    guard isQueued else {
      let context = "resolve \(host): \(LoopLimits.resolverQueueCapacity) lookups are queued already"
      return loop.execute { lookup.finish(.failure(LoopError(.exhausted, context))) }
    }
    lookup.setTimeout(LoopLimits.resolverQueueTimeout, "wait for a thread to resolve \(host)")
    guard needsThread else { return }
    // Use a dedicated thread. A `DispatchQueue` runs only about one thread per core, even when those threads are
    // blocked, so a few slow lookups would stall all others.
    let failure = BlockingThread("resolver") { [self] in runWorker() }.start()
    if failure != 0 { threadDidNotStart(errno: failure) }
  }

  /// Handles a failure to start a thread. If another pool thread is running, it will serve the queue. If none is, all
  /// queued lookups fail.
  private func threadDidNotStart(errno: Int32) {
    let stranded: [SystemLookup] = backlog.withLock { backlog in
      backlog.threadCount -= 1
      var stranded: [SystemLookup] = []
      while backlog.threadCount == 0, let lookup = backlog.lookups.popFirst() { stranded.append(lookup) }
      return stranded
    }
    for lookup in stranded {
      let error = LoopError(errno: errno, "start a thread to resolve \(lookup.host)")
      lookup.loop.execute { lookup.finish(.failure(error)) }
    }
  }

  /// The body of a pool thread: runs queued lookups, and returns when the queue is empty.
  private func runWorker() {
    while let lookup = dequeueLookup() {
      guard !lookup.isFinished.load(ordering: .relaxed) else { continue }
      lookup.loop.execute { lookup.setTimeout(lookup.timeout, "resolve \(lookup.host)") }
      let result = blockingLookup(lookup.host)
      lookup.loop.execute { lookup.finish(result) }
    }
  }

  /// Dequeues the next lookup. If there is none, decrements `threadCount` and returns nil; the calling thread must then
  /// exit.
  private func dequeueLookup() -> SystemLookup? {
    backlog.withLock { backlog in
      if let lookup = backlog.lookups.popFirst() { return lookup }
      backlog.threadCount -= 1
      return nil
    }
  }

  @Sendable private static func getAddresses(_ host: String) -> Outcome {
    var hints = addrinfo()
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    hints.ai_flags = AI_ADDRCONFIG
    var list: UnsafeMutablePointer<addrinfo>?  // Owned by this call, and freed below.
    errno = 0
    let failure = getaddrinfo(host, nil, &hints, &list)
    guard failure == 0 else {
      if errno == EMFILE || errno == ENFILE { return .failure(LoopError(errno: errno, "resolve \(host)")) }
      return .failure(LoopError(.unresolved, "resolve \(host): \(String(cString: gai_strerror(failure)))"))
    }
    defer { freeaddrinfo(list) }
    var addresses = [SocketAddress]()
    var next = list
    while let entry = next?.pointee {
      next = entry.ai_next
      let address = SocketAddress(sockaddrBytes: .init(start: entry.ai_addr, count: Int(entry.ai_addrlen)))
      if let address, !addresses.contains(address) { addresses.append(address) }
    }
    return .success(addresses)
  }
}

/// One blocking lookup. Guarded by: the loop's thread, except for the atomic `isFinished`, which the pool's threads
/// read.
private final class SystemLookup: @unchecked Sendable {
  let host: String
  let loop: EventLoop
  let isFinished = Atomic<Bool>(false)
  let timeout: Duration
  private var timer: LoopTimer?
  private var completion: ((SystemResolver.Outcome) -> Void)?

  init(_ host: String, _ loop: EventLoop, _ timeout: Duration, _ completion: @escaping (SystemResolver.Outcome) -> Void)
  {
    self.host = host
    self.loop = loop
    self.timeout = timeout
    self.completion = completion
  }

  /// Makes the lookup fail with a timeout error if it has not finished after `duration`. Replaces any earlier timeout.
  ///
  /// - Parameter context: the operation to name in the error.
  func setTimeout(_ duration: Duration, _ context: String) {
    guard completion != nil else { return }
    timer?.cancel()
    timer = loop.schedule(after: duration) { [self] in
      finish(.failure(LoopError(.timeout, "\(context) within \(duration)")))
    }
  }

  func finish(_ result: SystemResolver.Outcome) {
    isFinished.store(true, ordering: .relaxed)
    timer.take()?.cancel()
    completion.take()?(result)
  }
}
