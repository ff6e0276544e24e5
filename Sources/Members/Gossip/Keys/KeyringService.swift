import Loop
import Swim

/// Handles key requests, by which `ignareo keys` rotates the keys that encrypt gossip, for the local cluster member. A
/// request lists the member's keyring, installs or removes a key, or makes a key the primary key (the one that
/// encrypts; all keys decrypt).
///
/// A requested change is written to the key file before it takes effect, so that a restart does not undo it.
///
/// Guarded by: the loop's thread; each entry point asserts this.
final class KeyringService: @unchecked Sendable {
  private let loop: EventLoop
  private let transport: GossipTransport
  private let file: String?
  /// Whether removed keys are recorded in a `KeyHistory`, so that a stale key file cannot bring them back.
  private let keepsHistory: Bool
  private let log: Log
  /// Issues and verifies challenges: the single-use tokens that a change request must include, to prevent replay.
  private var challenges = KeyChallenge()
  private var isWriting = false

  init(_ transport: GossipTransport, _ options: MembershipOptions, on loop: EventLoop, log: Log) {
    self.transport = transport
    self.loop = loop
    self.log = log
    file = options.gossipKeyFile
    keepsHistory = options.keepsKeyHistory
  }

  var keyring: Keyring? {
    loop.assertCurrent()
    return transport.envelope.keyring
  }

  /// Makes `key` the primary key, in memory only. Does nothing if `key` is not in the keyring. Called when the cluster
  /// accepts `key` but not the current primary key. The key file is left unchanged: the order of its keys is the
  /// operator's decision.
  func adopt(_ key: GossipKey) {
    loop.assertCurrent()
    guard let keyring = transport.envelope.keyring, keyring.keys.contains(key) else { return }
    transport.envelope.keyring = keyring.reordered(primary: key)
    log.warning(
      "gossip_key_adopted",
      [
        "key": key.fingerprint.text, "instead_of": keyring.keys[0].fingerprint.text,
        "way_out": "the cluster does not accept the first key of \(file ?? "the key file"): put this one first",
      ])
  }

  func handle(_ request: KeyRequest, then respond: @escaping @Sendable (KeyResponse) -> Void) {
    loop.assertCurrent()
    guard case .change(let change, let challenge, let expected) = request else { return respond(listResponse()) }
    do throws(KeyRefusal) {
      guard let keyring = transport.envelope.keyring, let file else { throw .noKeys }
      guard challenges.redeem(challenge, at: loop.now) else { throw .staleChallenge }
      // The sender validated the change against the keyring that this member reported earlier. Reject it if the keyring
      // has changed or is changing: two concurrent changes may each be safe alone but not together.
      guard !isWriting, keyring.fingerprints == expected else { throw .conflict }
      let changed = try keyring.applying(change)
      guard changed.keys != keyring.keys else { return respond(listResponse()) }
      isWriting = true
      loop.spawn { [self] in await write(changed, to: file, change, respond) }
    } catch {
      reject(change, error, respond)
    }
  }

  /// Writes `keyring` to the key file, then activates it. Once the new file has replaced the old one, the keyring is
  /// activated even if syncing to disk fails, because memory must match what a restart would load.
  private func write(
    _ keyring: Keyring, to file: String, _ change: KeyChange, _ respond: (KeyResponse) -> Void
  ) async {
    defer { isWriting = false }
    do {
      let outcome = try await BlockingCall.run("key file", on: loop) { Result { try keyring.write(to: file) } }
      if case .unsynced(let cause) = try outcome.get() {
        log.warning(
          "gossip_keys_unsynced",
          ["cause": "\(cause)", "way_out": "check the disk of \(file): a power failure may restore the old keys"])
      }
    } catch {
      return reject(change, .writeFailed("\(error)"), respond)
    }
    transport.envelope.keyring = keyring
    if keepsHistory {
      try? await BlockingCall.run("key history", on: loop) { [log] in
        KeyHistory.record(change, keyring, for: file, log: log)
      }
    }
    log.info("gossip_keys_changed", logFields(change, keyring))
    respond(listResponse())
  }

  /// Handles a memberlist user message from an incoming stream. Closes the stream if the message is not a key request.
  func handle(_ message: [UInt8], of exchange: Swim.IncomingExchange) {
    guard let request = KeyRequest(message) else { return transport.close(exchange) }
    handle(request) { [transport] in transport.reply(.user($0.bytes), to: exchange) }
  }

  /// Verifies and consumes the anti-replay challenge that a client sent with a cluster-wide key change (`POST /keys`).
  /// Returns whether the challenge was valid.
  func redeemChallenge(_ challenge: [UInt8]) -> Bool {
    loop.assertCurrent()
    return challenges.redeem(challenge, at: loop.now)
  }

  /// Returns the response to a list request: the keyring's fingerprints and a new challenge.
  private func listResponse() -> KeyResponse {
    guard let keyring = transport.envelope.keyring else { return .refused(KeyRefusal.noKeys.text) }
    return .success(keys: keyring.fingerprints, challenge: challenges.issue(at: loop.now))
  }

  private func reject(_ change: KeyChange, _ refusal: KeyRefusal, _ respond: (KeyResponse) -> Void) {
    log.warning(
      "gossip_keys_unchanged",
      ["change": change.verb, "key": change.fingerprint.text, "cause": refusal.text])
    respond(refusal == .conflict ? .conflict : .refused(refusal.text))
  }

  private func logFields(_ change: KeyChange, _ keyring: Keyring) -> Log.Fields {
    [
      "change": change.verb, "key": change.fingerprint.text, "primary": keyring.keys[0].fingerprint.text,
      "keys": "\(keyring.keys.count)",
    ]
  }
}
