import Clockwork
import HTTP
import Loop

/// What comes in of an answer, whichever engine reads it. The engine is on the stack in all of these.
extension HTTPTransfer {
  enum Reception { case taken, paused, refused }

  /// A head has been read. Returns whether to go on.
  ///
  /// - Parameter announced: bytes of the decoded body, where that is known.
  func received(_ head: HTTPClientResponse.Head, announcing announced: Int?) -> Bool {
    lastActivity = client.loop.now
    if let sentAt {
      hopOutcome = .response(status: head.status, headers: head.headers, latency: MonotonicClock.now - sentAt)
    }
    // An answer that points on sets cookies, too: login pages do little else.
    request.cookies?.take(head.headers, from: cookiePlace)
    detour = head.status < 300 ? nil : detour(behind: head)
    // What is not wanted is read past where that is cheaper than a new connection.
    if isBodyDropped, (announced ?? 0) > ClientLimits.passedBytes { hasEnough = true }
    guard detour == nil else { return failure == nil && !hasEnough }
    beginUnpacking(head.headers)
    // A 304 tells the length of what it does not send.
    if let announced, decoder == nil, request.bodyUse == .kept, head.status != 304 {
      guard announced <= bodyLimit else { return breakOff(.tooLarge, tooLargeText) }
      // A server's word alone is worth no more memory.
      if isCollected { collected.reserveCapacity(min(announced, ClientLimits.reservedBytes)) }
    }
    self.head = head
    if case .callbacks(let callbacks) = owner { callbacks.onHead(head) }
    return failure == nil && !hasEnough
  }

  func received(body bytes: UnsafeRawBufferPointer) -> Reception {
    guard failure == nil else { return .refused }
    if isPaused {
      receivingIsPaused = true
      return .paused
    }
    lastActivity = client.loop.now
    return decoder.map { unpack(bytes, with: $0) } ?? take(bytes)
  }

  /// Takes a piece of the body, unpacked.
  func take(_ bytes: UnsafeRawBufferPointer) -> Reception {
    bodyBytes += bytes.count
    if isBodyDropped {
      if bodyBytes > ClientLimits.passedBytes { hasEnough = true }
      return hasEnough ? .refused : .taken
    }
    if request.bodyUse == .counted { return .taken }
    guard bodyBytes <= bodyLimit else {
      _ = breakOff(.tooLarge, tooLargeText)
      return .refused
    }
    if case .callbacks(let callbacks) = owner {
      callbacks.onBody(Array(bytes))
    } else {
      collected.append(contentsOf: bytes)
      if collected.count - countedBytes >= ClientLimits.countedPiece { client.count(self) }
    }
    return failure == nil ? .taken : .refused
  }

  private func detour(behind head: HTTPClientResponse.Head) -> Detour? {
    if request.followsRedirects, let answer = Redirect.Answer(head) { return .redirect(answer) }
    guard head.status == 401, request.digest != nil, let question = DigestChallenge(head.headers) else { return nil }
    // Who asks once more has refused the password, unless the question before was too old.
    let isAnswered = passwordsTold == 0 || question.isStale && passwordsTold < ClientLimits.passwordsTold
    return isAnswered ? .password(question) : nil
  }

  var isBodyDropped: Bool { detour != nil || request.bodyUse == .dropped }

  var bodyLimit: Int {
    request.maxBodyBytes ?? (isCollected ? ClientLimits.collectedBytes : .max)
  }

  private var tooLargeText: String { "its body is larger than \(bodyLimit) bytes" }

  func headIsTooLarge() { breakOff(.headTooLarge, headTooLargeText) }

  var headTooLargeText: String { "its head is larger than \(ClientLimits.headBytes) bytes" }

  /// Notes why; the engine ends the transfer when its owner's call has returned. Returns false, for it.
  @discardableResult
  func breakOff(_ code: HTTPClientError.Code, _ cause: String) -> Bool {
    if failure == nil { failure = error(code, cause) }
    return false
  }

  /// Bytes of all requests so far, heads included.
  var sentBytes: Int {
    switch state {
    case .running(.curl(let handle), _): sentBefore + handle.sentBytes
    case .running(.direct(let connection), _): sentBefore + connection.sentBytes
    case .running(.relayed, _), .running(.dialling, _), .waiting, .ended: sentBefore
    }
  }
}
