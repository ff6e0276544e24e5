import CCurl
import Clockwork
import Glibc
import Loop

/// The process-wide state of libcurl, which is initialized once.
enum Curl {
  private static let version: String = {
    // libcurl converts internationalized domain names using the locale, and the default C locale is ASCII-only.
    setlocale(LC_CTYPE, "C.UTF-8")
    curl_global_init(Int(CURL_GLOBAL_ALL))
    // OpenSSL writes to sockets with write(2), which raises SIGPIPE if the peer has closed the connection. By default,
    // that signal would kill the process.
    signal(SIGPIPE, SIG_IGN)
    return String(cString: curl_version())
  }()

  /// Initializes libcurl on the first call, by evaluating the lazy `version`.
  static func start() { _ = version }

  /// Whether this is libcurl 7.88, the only version that mishandles reused cleartext HTTP/2 connections. See
  /// `EasyOptions.wantsFreshConnections`. libcurl encodes its version as 0xMMmmpp, and 0x58 is 88.
  static let hasH2CReuseBug = shim_version() >> 8 == 0x0758

  /// The `CURLOPT_HTTP200ALIASES` list, which makes libcurl accept the status line of SHOUTcast radio servers as 200
  /// OK.
  ///
  /// Guarded by: immutability; the list lives as long as the process.
  nonisolated(unsafe) static let icyStatusAliases = curl_slist_append(nil, "ICY 200")

  /// The `Accept-Encoding` line that libcurl sends: every content coding that it was built with, in libcurl's order.
  static let acceptEncoding: [UInt8] = {
    start()
    let features = shim_features()
    let codings = [
      ("deflate, gzip", CURL_VERSION_LIBZ), ("br", CURL_VERSION_BROTLI), ("zstd", CURL_VERSION_ZSTD),
    ]
    let names = codings.filter { features & Int32($0.1) != 0 }.map(\.0)
    return names.isEmpty ? [] : Array("Accept-Encoding: \(names.joined(separator: ", "))\r\n".utf8)
  }()
}

/// A libcurl multi handle driven by an event loop. Its sockets are registered with epoll, and its single timeout is a
/// timer on the loop. It runs all of an HTTP client's libcurl transfers (requests). Each transfer has an `EasyHandle`,
/// whose `exchange` is the object that receives the response and the result.
///
/// New transfers are queued, and added to libcurl in one batch after the I/O events of a loop iteration. That takes one
/// `curl_multi_socket_action` call for the whole batch. The requests also go out together, so their responses tend to
/// arrive together instead of waking the loop one at a time.
///
/// libcurl must never be reentered from one of its callbacks. Calls that may run callbacks are therefore wrapped in
/// `reentrancy.withEngineOnStack`, which postpones work such as canceling a transfer until libcurl has returned.
final class CurlMulti: @unchecked Sendable {
  // Guarded by: the loop's thread; the client asserts it at each entry.
  private let loop: EventLoop
  /// The `CURLM` pointer, owned by this object; nil once `close()` has freed it.
  private var rawHandle: UnsafeMutableRawPointer?
  let sockets: CurlSockets
  private var timer: LoopTimer?
  /// The time at which `timer` fires, which may be earlier than `deadline`.
  private var timerDeadline = Instant.distantFuture
  /// The time at which libcurl has asked to be called next.
  private var deadline = Instant.distantFuture
  private let reentrancy: ReentrancyGuard
  private var queued: [EasyHandle] = []
  /// The timer that adds the `queued` handles to libcurl.
  private var addTimer: LoopTimer?
  /// HTTP/2 connections on which a transfer has failed. When a connection closes, libcurl fails only one of its
  /// transfers at once. It fails the others at the next socket event, which may never come. `handleEvent` therefore
  /// simulates a read event for each connection in this list.
  private var brokenConnections: [CurlConnection] = []

  init(loop: EventLoop, reentrancy: ReentrancyGuard) {
    Curl.start()
    guard let multi = curl_multi_init() else { fatalError("libcurl has no memory for a multi handle") }
    self.loop = loop
    self.reentrancy = reentrancy
    rawHandle = multi
    sockets = CurlSockets(loop: loop)
    sockets.onReady = { [unowned self] descriptor, readiness in handleEvent(on: descriptor, readiness) }
    // libcurl does not retain `sockets` or `self`. Both outlive the multi handle, because `close()` frees the handle
    // before they are released.
    shim_multi_on_socket(multi, socketCallback, Unmanaged.passUnretained(sockets).toOpaque())
    shim_multi_on_timer(multi, timerCallback, Unmanaged.passUnretained(self).toOpaque())
  }

  /// The `CURLM` pointer. Any callback or transfer completion may call `close()`, so code that continues after one must
  /// check `isClosed` first. This getter traps after `close()`, to prevent a use after free.
  private var multi: UnsafeMutableRawPointer {
    guard let rawHandle else { preconditionFailure("libcurl is entered after close()") }
    return rawHandle
  }

  private var isClosed: Bool { rawHandle == nil }

  /// Sets `CURLMOPT_MAXCONNECTS`. Above this count, libcurl closes its oldest idle connection whenever a transfer ends.
  func limitConnections(to count: Int) { shim_multi_set_long(multi, CURLMOPT_MAXCONNECTS, count) }

  /// Queues a transfer to start in this iteration of the event loop or the next. Does not enter libcurl.
  func add(_ handle: EasyHandle) {
    handle.isQueued = true
    queued.append(handle)
    if queued.count == 1 { addTimer = loop.schedule(at: loop.now) { [unowned self] in addQueued() } }
  }

  private func addQueued() {
    let due = queued
    queued.removeAll(keepingCapacity: due.count <= 1024)
    // `remove` only clears `isQueued`, and leaves the handle in the array. A handle that was then added again is in the
    // array twice. Checking the flag skips both removed handles and duplicates.
    for handle in due where handle.isQueued {
      handle.isQueued = false
      let result = reentrancy.withEngineOnStack { curl_multi_add_handle(multi, handle.easy) }
      if result != CURLM_OK { handle.exchange?.didEnd(CURLE_FAILED_INIT) }
    }
    guard !isClosed else { return }
    handleEvent(on: CURL_SOCKET_TIMEOUT, 0)
  }

  /// Removes a transfer. If it is still in progress, its connection is closed or its HTTP/2 stream is reset.
  func remove(_ handle: EasyHandle) {
    guard !handle.isQueued else {
      handle.isQueued = false
      return
    }
    _ = reentrancy.withEngineOnStack { curl_multi_remove_handle(multi, handle.easy) }
  }

  /// Resumes a transfer that its callbacks paused. The directions in `paused` (`CURLPAUSE_RECV`, `CURLPAUSE_SEND`) stay
  /// paused. If the transfer fails during this call, the error is returned, and the caller must pass it to
  /// `CurlExchange.didEnd`.
  func unpause(_ handle: EasyHandle, keeping paused: Int32) -> CURLcode {
    let result = reentrancy.withEngineOnStack { curl_easy_pause(handle.easy, paused) }
    // `remainingBodyBytes` counts down the response body. If it is zero, the body callback aborted the transfer on
    // purpose after the last byte, which is not a failure.
    return handle.remainingBodyBytes == 0 ? CURLE_OK : result
  }

  /// Frees the multi handle and closes the idle connections. Every easy handle must have been removed.
  func close() {
    let closing = multi
    rawHandle = nil
    timer?.cancel()
    addTimer?.cancel()
    _ = reentrancy.withEngineOnStack { curl_multi_cleanup(closing) }
    sockets.close()
  }

  /// Passes a socket event, or the timeout (`CURL_SOCKET_TIMEOUT`), to libcurl. Then it simulates a read event on each
  /// of the `brokenConnections`, so that libcurl fails the other transfers on any that has closed.
  private func handleEvent(on descriptor: Int32, _ readiness: Int32) {
    performSocketAction(descriptor, readiness)
    // When a transfer fails here, `processMessages` appends its connection to `brokenConnections` again. The loop
    // therefore repeats until no more transfers fail.
    while !isClosed, let connection = brokenConnections.popLast() {
      if connection.isOpen { performSocketAction(connection.descriptor, Int32(CURL_CSELECT_IN)) }
    }
  }

  /// Calls `curl_multi_socket_action` once, and handles the transfers that it finished.
  private func performSocketAction(_ descriptor: Int32, _ readiness: Int32) {
    var running: Int32 = 0
    _ = reentrancy.withEngineOnStack { curl_multi_socket_action(multi, descriptor, readiness, &running) }
    // Sockets are corked during the call so that an HTTP/2 request's head and body go out together. This flushes them.
    sockets.uncorkAll()
    processMessages()
  }

  private func processMessages() {
    var remaining: Int32 = 0
    while !isClosed, let message = curl_multi_info_read(multi, &remaining) {
      guard message.pointee.msg == CURLMSG_DONE, let easy = message.pointee.easy_handle else { continue }
      // libcurl owns `message`, which is valid only until its easy handle is removed from the multi handle.
      let handle = EasyHandle.of(easy)
      // `handle.exchange` is read only once. A call below may end the exchange, and the handle may then belong to
      // another request.
      guard let exchange = handle.exchange else { continue }
      let result = handle.hasCompleteResponse(message.pointee.data.result) ? CURLE_OK : message.pointee.data.result
      handle.hasFailed = result != CURLE_OK
      if handle.hasFailed, handle.streamID > 0, let connection = handle.connection {
        brokenConnections.append(connection)
      }
      if handle.shouldRestart(after: result) {
        remove(handle)
        handle.restart()
        add(handle)
      } else {
        exchange.didEnd(result)
      }
    }
  }

  // MARK: The timer

  /// Sets libcurl's single timeout (`CURLMOPT_TIMERFUNCTION`). -1 clears it, and 0 makes it fire as soon as possible
  /// after libcurl has returned.
  fileprivate func setTimeout(_ milliseconds: Int) {
    switch milliseconds {
    case ..<0: deadline = .distantFuture
    // The timer fires in the current loop iteration, or in the next one if this iteration has already run its timers.
    // One call into libcurl therefore covers all transfers added in an iteration.
    case 0: deadline = loop.now
    default: deadline = MonotonicClock.now + .milliseconds(milliseconds)
    }
    armTimer()
  }

  /// Ensures that the timer fires no later than `deadline`. libcurl moves its timeout with every request, usually to a
  /// later time. To avoid rescheduling each time, a timer that is set too early is kept, and `timerDidFire` rearms it.
  private func armTimer() {
    guard !isClosed, deadline < timerDeadline else { return }
    timer?.cancel()
    timerDeadline = deadline
    timer = loop.schedule(at: deadline) { [unowned self] in timerDidFire() }
  }

  private func timerDidFire() {
    timer = nil
    timerDeadline = .distantFuture
    guard deadline <= loop.now else { return armTimer() }
    deadline = .distantFuture
    handleEvent(on: CURL_SOCKET_TIMEOUT, 0)
  }
}

private let timerCallback: shim_timer_callback = { _, milliseconds, context in
  Unmanaged<CurlMulti>.fromOpaque(context!).takeUnretainedValue().setTimeout(milliseconds)
  return 0
}

private let socketCallback: shim_socket_callback = { easy, descriptor, what, context, _ in
  Unmanaged<CurlSockets>.fromOpaque(context!).takeUnretainedValue().updateInterest(descriptor, what, for: easy!)
  return 0
}
