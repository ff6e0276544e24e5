import Swim

/// Encodes and decodes the outer layers of gossip messages. From the outside in, the layers are the cluster label,
/// encryption and compression. `GossipTransport` uses it for UDP packets and for streams (TCP connections that carry
/// one request and its response).
///
/// The label is not a secret; it separates clusters that reach each other by mistake. If gossip is encrypted, the label
/// is authenticated as associated data, so a message whose label was altered fails to decrypt.
struct Envelope: Sendable {
  /// The shared gossip keys; nil if gossip is unencrypted. All of them decrypt, and the first (the primary key)
  /// encrypts by default.
  var keyring: Keyring?
  /// The cluster label. If it is empty, no label is sent and labeled messages are rejected.
  let label: [UInt8]
  let compresses: Bool
  /// The payload size above which a packet is compressed, even if `compresses` is false, in an attempt to fit the
  /// packet size limit.
  let maxPayloadBytes: Int

  init(keyring: Keyring? = nil, label: [UInt8] = [], compresses: Bool = false, maxPayloadBytes: Int = .max) {
    self.keyring = keyring
    self.label = label
    self.compresses = compresses
    self.maxPayloadBytes = maxPayloadBytes
  }

  /// Returns the maximum number of bytes that the label and encryption add to a packet.
  static func overheadBytes(isEncrypted: Bool, label: [UInt8]) -> Int {
    (isEncrypted ? EncryptionFrame.overheadBytes : 0) + LabelHeader.byteCount(of: label)
  }

  /// Returns a human-readable error if `found` differs from this cluster's label, or nil if it matches.
  func labelMismatch(_ found: some Collection<UInt8>) -> String? {
    guard !found.elementsEqual(label) else { return nil }
    func name(_ label: some Collection<UInt8>) -> String {
      label.isEmpty ? "no label" : "the label '\(String(decoding: label, as: UTF8.self))'"
    }
    return "it carries \(name(found)), and this cluster has \(name(label))"
  }

  // MARK: Packets

  /// Encodes `messages` as one UDP packet. The payload is compressed if `compresses` or `maxPayloadBytes` calls for it,
  /// and encrypted if there is a keyring. The label, if any, goes in front.
  func datagram(_ messages: [Message]) -> [UInt8] {
    // `Packet.encode` tries to compress a payload larger than `within`, so 0 makes it try for every packet.
    let message = Packet.encode(messages, within: compresses ? 0 : maxPayloadBytes)
    let sealed = keyring?.seal(message, associated: label) ?? message
    return label.isEmpty ? sealed : LabelHeader.encode(label) + sealed
  }

  /// Checks and strips the label, decrypts the packet and returns its payload, which may still be compressed.
  func open(datagram bytes: [UInt8]) throws(EnvelopeError) -> [UInt8] {
    let (found, rest): (ArraySlice<UInt8>, ArraySlice<UInt8>)
    do throws(WireError) { (found, rest) = try LabelHeader.split(bytes[...]) } catch { throw .malformed(error) }
    if let detail = labelMismatch(found) { throw .label(detail) }
    let inner = found.isEmpty ? bytes : Array(rest)
    guard let keyring else { return inner }
    do throws(CipherError) { return try keyring.open(inner, associated: label) } catch {
      throw .decryptionFailed(error)
    }
  }

  // MARK: Streams

  /// Encodes the request on an outgoing stream, preceded by the label header.
  ///
  /// - Parameter key: the key to encrypt with; nil for the primary key.
  func request(_ message: StreamMessage, key: GossipKey? = nil) -> [UInt8] {
    LabelHeader.encode(label) + reply(message, key: key)
  }

  /// Encodes the response on an incoming stream. It has no label header, because the request established the label.
  ///
  /// - Parameter key: the key that encrypted the request, which the peer is known to have; nil for the primary key.
  func reply(_ message: StreamMessage, key: GossipKey? = nil) -> [UInt8] {
    let message = compresses ? Compression.compressIfSmaller(message.encoded) : message.encoded
    let keyring = key.flatMap { self.keyring?.reordered(primary: $0) } ?? self.keyring
    return keyring?.sealStream(message, label: label) ?? message
  }

  /// Decrypts and decodes a stream frame. Returns the message, the key that decrypted it, and any invalid member
  /// records that the decoder skipped.
  func open(
    frame: [UInt8], header: [UInt8]
  ) throws(EnvelopeError) -> (message: StreamMessage, key: GossipKey, skipped: SkippedMembers?) {
    guard let keyring else { throw .decryptionFailed(.noMatchingKey) }
    let (plain, key): ([UInt8], GossipKey)
    do throws(CipherError) { (plain, key) = try keyring.openReturningKey(frame, associated: header + label) } catch {
      throw .decryptionFailed(error)
    }
    do throws(WireError) {
      let (message, skipped) = try StreamDecoder.decode(decrypted: plain)
      return (message, key, skipped)
    } catch {
      throw .malformed(error)
    }
  }
}

/// The reason why an incoming packet or stream frame cannot be decoded.
enum EnvelopeError: Error, Equatable {
  /// The label is not this cluster's. The value is a human-readable description.
  case label(String)
  case malformed(WireError)
  /// The message cannot be decrypted.
  case decryptionFailed(CipherError)
}
