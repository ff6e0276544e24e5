import Flags
import HTTP
import Loop
import Swim

/// The network transport for the memberlist protocol: UDP packets and TCP streams on one port. A stream carries one
/// request and its response, which together are called an exchange. `Membership` uses the transport to do the I/O of
/// the `Swim` state machine. Traffic is encrypted if there is a keyring: a list of shared keys, all of which decrypt,
/// and whose first (the primary key) encrypts.
///
/// Incoming data is decoded and passed to `onArrival` as an `Arrival`. Invalid data is dropped and counted; the drops
/// are logged at most once a second.
///
/// Guarded by: the loop's thread, on which every entry point is called.
final class GossipTransport: @unchecked Sendable {
  enum Arrival {
    case datagram([Message], from: Swim.Address)
    case request(StreamMessage, Swim.IncomingExchange)
    case response(StreamMessage, Swim.OutgoingExchange)
    case failure(Swim.OutgoingExchange, StreamFailure)
  }

  private let loop: EventLoop
  /// The settings for encryption, compression and the label (a cluster name that packets and requests carry, and that
  /// must match the receiver's). The keyring may be replaced while streams are open.
  var envelope: Envelope
  private let timeout: Duration
  private let maxBufferedBytes: Int
  private let onArrival: (Arrival) -> Void
  private(set) var drops: DropCounter
  private(set) var traffic = GossipTraffic()
  private var port: (listener: TCPListener, socket: UDPSocket)?
  private var incoming: [Swim.IncomingExchange: IncomingStream] = [:]
  /// The incoming exchanges whose request was passed to `onArrival` and has no response yet.
  private var awaitingReply: Set<Swim.IncomingExchange> = []
  private var outgoing: [Swim.OutgoingExchange: OutgoingStream] = [:]
  /// For each peer that does not accept the primary key, the secondary key (another key in the keyring) that it
  /// accepts.
  private(set) var peerKeys = PeerKeyCache()
  /// Called when an outgoing stream succeeds with a secondary key because the peer did not accept the primary key. It
  /// is called before the response is delivered.
  var onSecondaryKeyAccepted: ((Swim.OutgoingExchange, Swim.Address, GossipKey) -> Void)?
  private var lastIncomingNumber: UInt64 = 0
  /// Limits the number of lingering streams, since each holds a file descriptor. An incoming stream lingers when it has
  /// sent its response and is waiting for the peer to close.
  private let lingerSlots = LingerSlots(limit: GossipLimits.maxLingeringStreams)

  /// - Parameters:
  ///   - timeout: the maximum total duration of an incoming stream, and the connect timeout of an outgoing one.
  ///   - maxBufferedBytes: the maximum number of bytes buffered across all incoming streams, including unsent
  ///     responses.
  init(
    loop: EventLoop, envelope: Envelope = Envelope(), timeout: Duration,
    maxBufferedBytes: Int = GossipLimits.maxIncomingBytes,
    log: Log, onArrival: @escaping (Arrival) -> Void
  ) {
    self.loop = loop
    self.envelope = envelope
    self.timeout = timeout
    self.onArrival = onArrival
    self.maxBufferedBytes = maxBufferedBytes
    drops = DropCounter(log: log)
  }

  func bind(_ address: SocketAddress) throws(LoopError) -> SocketAddress {
    let port = try GossipPort.bind(
      address, on: loop,
      accepted: { [weak self] in self?.accept($0) }, received: { [weak self] in self?.receive($0, from: $1) })
    self.port = port
    return port.listener.localAddress
  }

  func close() {
    port?.listener.close()
    port?.socket.close()
    port = nil
    for stream in incoming.values { stream.close() }
    for stream in outgoing.values { stream.close() }
    incoming = [:]
    outgoing = [:]
    awaitingReply = []
  }

  /// The number of packets that the kernel dropped because the socket's receive buffer was full.
  var overflowDrops: Int { port?.socket.receiveDropCount ?? 0 }

  func recordDrop(_ reason: String, from source: SocketAddress, _ detail: @autoclosure () -> String) {
    drops.record(reason, from: source, detail(), remedy: DropCounter.notMemberlistRemedy, at: loop.now)
  }

  // MARK: Packets

  /// Sends `messages` in one packet. Returns false if the send failed locally.
  func send(_ messages: [Message], to address: Swim.Address) -> Bool {
    guard let socket = port?.socket, let target = address.socketAddress else { return false }
    let errorsBefore = socket.sendErrorCount
    let bytes = envelope.datagram(messages)
    socket.send(bytes, to: target)
    guard socket.sendErrorCount == errorsBefore else {
      traffic.unsentDatagrams += 1
      return false
    }
    traffic.sent.record(datagramBytes: bytes.count, messages: messages.count)
    return true
  }

  private func receive(_ bytes: Span<UInt8>, from source: SocketAddress) {
    var plain = bytes.withUnsafeBufferPointer { Array($0) }  // The pointer is valid only during this call.
    do throws(EnvelopeError) {
      plain = try envelope.open(datagram: plain)
    } catch {
      return drops.record(error, from: source, at: loop.now)
    }
    let contents = Packet.decode(plain)
    traffic.received.record(datagramBytes: bytes.count, messages: contents.messages.count)
    for error in contents.errors { drops.record(error, from: source, at: loop.now) }
    if !contents.messages.isEmpty { onArrival(.datagram(contents.messages, from: Swim.Address(source))) }
  }

  // MARK: Incoming streams

  private func accept(_ connection: TCPConnection) {
    // At the stream limit, evict an existing stream instead of rejecting the new one. The new stream may be a peer's
    // TCP fallback ping. If that ping failed, the peer would suspect this member.
    if incoming.count >= Swim.Limits.maxIncomingExchanges,
      let stalled = StreamEviction.victimForStreamLimit(among: incoming.values)
    {
      recordDrop("streams_full", from: stalled.connection.peer, "\(incoming.count) concurrent streams: one is closed")
      end(stalled)
    }
    lastIncomingNumber += 1
    traffic.received.streams += 1
    let stream = IncomingStream(Swim.IncomingExchange(number: lastIncomingNumber), connection, self)
    incoming[stream.exchange] = stream
    stream.start(timeout: timeout)
  }

  func isAwaitingReply(_ exchange: Swim.IncomingExchange) -> Bool { awaitingReply.contains(exchange) }

  /// The number of bytes buffered across all incoming streams: incomplete requests and unsent responses.
  var bufferedBytes: Int { incoming.values.reduce(0) { $0 + $1.bufferedBytes } }
  /// The number of streams that have sent their response and are waiting for the peer to close.
  var lingeringCount: Int { lingerSlots.inUse }

  /// Evicts incoming streams until the buffered total is within `maxBufferedBytes`. `StreamEviction` chooses them.
  func enforceBufferLimit() {
    var buffered = bufferedBytes
    while buffered > maxBufferedBytes, let victim = StreamEviction.victimForBufferLimit(among: incoming.values) {
      recordDrop(
        "streams_too_large", from: victim.connection.peer, "\(buffered) bytes buffered in streams, too many in this one"
      )
      buffered -= victim.bufferedBytes
      end(victim)
    }
  }

  func handle(_ event: StreamDecoder.Event, of stream: IncomingStream) {
    let source = stream.connection.peer
    if case .label(let label) = event { return stream.label = label }
    // Close a stream with the wrong label without responding, as memberlist does.
    if let detail = envelope.labelMismatch(stream.label) {
      drops.record(.label(detail), from: source, at: loop.now)
      return end(stream)
    }
    switch event {
    case .label: break
    case .encrypted(let header, let frame):
      guard envelope.keyring != nil else {
        recordDrop("encrypted", from: source, "a stream is encrypted, and this member has no key")
        return finish(stream, with: .error("encrypted, and this member has no key"))
      }
      guard let (message, key) = open(frame, header, from: source) else {
        return finish(stream, with: .error("no key fits"))
      }
      stream.key = key
      handle(message, of: stream)
    case .skipped(let skipped): if envelope.keyring == nil { drops.record(skipped, from: source, at: loop.now) }
    case .message(let message):
      guard envelope.keyring == nil else {
        drops.record(.decryptionFailed(.noMatchingKey), from: source, at: loop.now)
        return finish(stream, with: .error("not encrypted, and this member has a key"))
      }
      handle(message, of: stream)
    }
  }

  private func handle(_ message: StreamMessage, of stream: IncomingStream) {
    switch message {
    case .ping, .pushPull, .user:
      awaitingReply.insert(stream.exchange)
      onArrival(.request(message, stream.exchange))
    case .ack, .error:
      recordDrop("unexpected", from: stream.connection.peer, "a stream starts with a response")
      end(stream)
    }
  }

  /// Responds to a malformed request with an error message, as memberlist does, and closes the stream. A stream with
  /// the wrong label is closed without a response.
  func refuse(_ stream: IncomingStream, because error: WireError) {
    drops.record(error, from: stream.connection.peer, at: loop.now)
    guard envelope.labelMismatch(stream.label) == nil else { return end(stream) }
    finish(stream, with: .error(error.description))
  }

  func reply(_ message: StreamMessage, to exchange: Swim.IncomingExchange) {
    awaitingReply.remove(exchange)
    if let stream = incoming[exchange] { finish(stream, with: message) }
  }

  /// Sends `response` on an incoming stream, which then closes.
  private func finish(_ stream: IncomingStream, with response: StreamMessage) {
    stream.finish(with: envelope.reply(response, key: stream.key), lingeringIn: lingerSlots)
  }

  func close(_ exchange: Swim.IncomingExchange) {
    if let stream = incoming[exchange] { end(stream) }
  }

  /// Closes an incoming stream immediately and stops tracking it.
  func end(_ stream: IncomingStream) {
    stream.close()
    forget(stream)
  }

  /// Stops tracking an incoming stream whose response has been flushed. Its connection finishes closing on its own.
  func detach(_ stream: IncomingStream) {
    stream.detach()
    forget(stream)
  }

  private func forget(_ stream: IncomingStream) {
    awaitingReply.remove(stream.exchange)
    if incoming[stream.exchange] === stream { incoming[stream.exchange] = nil }
  }

  /// Decrypts and decodes a stream frame. Returns nil, and counts a drop, if that fails.
  private func open(
    _ frame: [UInt8], _ header: [UInt8], from source: SocketAddress
  ) -> (message: StreamMessage, key: GossipKey)? {
    do throws(EnvelopeError) {
      let (message, key, skipped) = try envelope.open(frame: frame, header: header)
      if let skipped { drops.record(skipped, from: source, at: loop.now) }
      return (message, key)
    } catch {
      drops.record(error, from: source, at: loop.now)
      return nil
    }
  }

  // MARK: Outgoing streams

  /// Connects to `address` and sends `request`. The response or failure is delivered as an `Arrival`.
  func open(_ exchange: Swim.OutgoingExchange, to address: Swim.Address, _ request: StreamMessage) {
    traffic.sent.streams += 1
    dial(exchange, address, request, keys(for: address))
  }

  /// Returns the keys to try, in order, for a stream to `address`. Empty if gossip is unencrypted.
  func keys(for address: Swim.Address) -> [GossipKey] {
    peerKeys.keysToTry(for: address, envelope.keyring, at: loop.now)
  }

  /// Makes one attempt at an exchange, on a new connection.
  ///
  /// - Parameter keys: the keys to try, in order, until the peer accepts one; empty if gossip is unencrypted.
  private func dial(
    _ exchange: Swim.OutgoingExchange, _ address: Swim.Address, _ request: StreamMessage, _ keys: [GossipKey]
  ) {
    let stream = OutgoingStream(exchange, address, request, keys, self)
    outgoing[exchange] = stream
    guard let target = address.socketAddress, port != nil else {
      return loop.execute { [self] in
        fail(stream, StreamFailure(.unreachable, "\(address) is not a valid peer address"))
      }
    }
    stream.start(to: target, request: envelope.request(request, key: keys.first), timeout: timeout, on: loop)
  }

  /// Closes an outgoing stream without delivering a response or failure.
  func abandon(_ exchange: Swim.OutgoingExchange) { outgoing.removeValue(forKey: exchange)?.close() }

  func handle(_ event: StreamDecoder.Event, of stream: OutgoingStream, from source: SocketAddress) {
    switch event {
    case .label: fail(stream, StreamFailure(.invalidResponse, "responded with a label"))
    case .skipped(let skipped): if envelope.keyring == nil { drops.record(skipped, from: source, at: loop.now) }
    case .message(.error(let text)) where envelope.keyring != nil:
      fail(stream, StreamFailure(.noPeerKey, "refused, unencrypted: \(text)"))
    case .message(let message):
      guard envelope.keyring == nil else {
        return fail(stream, StreamFailure(.noPeerKey, "responded unencrypted: it has no gossip key"))
      }
      finish(stream, message, in: nil)
    case .encrypted(let header, let frame):
      guard envelope.keyring != nil else {
        return fail(
          stream, StreamFailure(.noLocalKey, "responded encrypted: it has a gossip key, this member has none"))
      }
      guard let (message, key) = open(frame, header, from: source) else {
        return tryNextKey(stream, StreamFailure(.wrongKey, "responded with another gossip key"))
      }
      finish(stream, message, in: key)
    }
  }

  /// Handles the response on an outgoing stream.
  ///
  /// - Parameter key: the key that decrypted the response; nil if gossip is unencrypted.
  private func finish(_ stream: OutgoingStream, _ message: StreamMessage, in key: GossipKey?) {
    if case .error(let text) = message {
      let failure = StreamFailure(.refused, "refused: \(text)")
      // A peer that decrypted the request responds with the same key. An error encrypted with a different key means
      // that the peer could not decrypt the request, so retry with the key that encrypted the error.
      guard let key, key != stream.keys.first else { return fail(stream, failure) }
      return tryNextKey(stream, StreamFailure(.wrongKey, failure.text), preferring: key)
    }
    guard outgoing[stream.exchange] === stream else { return }
    abandon(stream.exchange)
    recordAcceptedKey(stream)
    onArrival(.response(message, stream.exchange))
  }

  private func recordAcceptedKey(_ stream: OutgoingStream) {
    guard let key = stream.keys.first, let primary = envelope.keyring?.keys.first else { return }
    peerKeys.record(key, of: stream.address, primary: primary, at: loop.now)
    if key != primary { onSecondaryKeyAccepted?(stream.exchange, stream.address, key) }
  }

  /// Resends the request on a new stream with a key that has not been tried yet: `key`, or the next in order if `key`
  /// is nil. Reports `failure` instead if `key` has been tried, or if no key is left.
  ///
  /// Retrying reaches a peer that was down during a key rotation, and so has a different primary key from the rest of
  /// the cluster.
  private func tryNextKey(_ stream: OutgoingStream, _ failure: StreamFailure, preferring key: GossipKey? = nil) {
    guard outgoing[stream.exchange] === stream else { return }
    let remaining = stream.keys.dropFirst().filter { key == nil || $0 == key }
    guard !remaining.isEmpty else { return fail(stream, failure) }
    stream.close()
    dial(stream.exchange, stream.address, stream.request, remaining)
  }

  func fail(_ stream: OutgoingStream, _ failure: StreamFailure) {
    guard outgoing[stream.exchange] === stream else { return }
    abandon(stream.exchange)
    onArrival(.failure(stream.exchange, failure))
  }
}

extension Swim.Address {
  init(_ address: SocketAddress) { self.init(ipBytes: address.ipBytes, port: address.port)! }

  /// The equivalent socket address; nil if the port is 0, which cannot be a destination.
  var socketAddress: SocketAddress? { port == 0 ? nil : SocketAddress(ipBytes: ipBytes, port: port) }
}
