import Clockwork
import Loop

extension HTTPTransfer {
  /// Why the current hop has not been sent; nil once it has.
  package var wait: RequestWait? {
    if isAtGate { return .gate }
    switch state {
    case .waiting(let origin): return origin?.isResolving == true ? .dns : .connection
    case .running: return timesReadyToSend == 0 ? .connection : nil
    case .ended: return nil
    }
  }

  func stopClock() {
    guard heldSince == nil, whenPlaced == nil, whenHeld != nil || request.gate != nil else { return }
    heldSince = client.loop.now
    whenHeld?(true)
  }

  func startClock() {
    guard let since = heldSince else { return }
    heldSince = nil
    client.extendDeadline(of: self, by: client.loop.now - since)
    whenHeld?(false)
  }

  func passesGate() -> Bool {
    guard !isAdmitted, let gate = request.gate, let parts = try? URLParts(request.url) else { return true }
    (isAdmitted, permit) = (true, gate.permit(host: parts.host, port: parts.port))
    let resume = { [self] in
      isAtGate = false
      client.admit(self)
    }
    guard permit?.admit(orResume: resume) == false else { return true }
    (state, isAtGate) = (.waiting(nil), true)
    stopClock()
    return false
  }

  func whenClearToSend(_ send: @escaping () -> Void) {
    guard let permit, sentAt == nil else { return send() }
    let resume = { [self] in
      (isAtGate, sentAt) = (false, MonotonicClock.now)
      startClock()
      permit.didSend()
      send()
    }
    if permit.clearToSend(orResume: resume) { return resume() }
    isAtGate = true
    stopClock()
  }

  func finishPermit(_ code: HTTPClientError.Code? = nil) {
    let failure: HopOutcome =
      code == .timeout ? .timedOut : code == .connect || code == .closed ? .connectionFailed : .abandoned
    permit.take()?.finish(hopOutcome ?? failure)
    (isAdmitted, isAtGate, sentAt, hopOutcome) = (false, false, nil, nil)
  }
}
