import Clockwork
import HTTP
import Loop

/// Requests with a `pauseKey` that have not begun wait when another one with that key is asked for a pause. It takes
/// hold before that one's place is free: whoever else would call them off comes too late for the next in line.
extension HTTPClient {
  struct Pause {
    var until: Instant
    var waiting: [HTTPTransfer] = []
  }

  func notePause(askedOf transfer: HTTPTransfer) {
    guard let key = transfer.request.pauseKey, let head = transfer.head, head.status == 429 || head.status == 503,
      let length = RetryAfter.pause(head.headers, now: WallClock.now), length > .zero
    else { return }
    let until = loop.now + min(length, ClientLimits.longestPause)
    if let known = pauses[key]?.until {
      pauses[key]?.until = max(known, until)
    } else if pauses.count < ClientLimits.pausedKeys {
      pauses[key] = Pause(until: until)
      endPause(of: key, at: until)
    }
  }

  /// Puts a transfer aside whose key rests; false for any other.
  func waitsForPause(_ transfer: HTTPTransfer) -> Bool {
    guard !pauses.isEmpty, transfer.whenPlaced != nil, let key = transfer.request.pauseKey, pauses[key] != nil else {
      return false
    }
    transfer.state = .waiting(nil)
    pauses[key]?.waiting.append(transfer)
    return true
  }

  private func endPause(of key: String, at moment: Instant) {
    loop.schedule(at: moment) { [weak self] in
      guard let self, let pause = pauses[key] else { return }
      guard pause.until <= moment else { return endPause(of: key, at: pause.until) }
      pauses[key] = nil
      for transfer in pause.waiting { admit(transfer) }
    }
  }
}
