package import Flags
import Loop
package import Swim

/// The shared keys that encrypt gossip between cluster members, as one member holds them. The first key is the primary
/// key and encrypts outgoing messages; all keys are tried in order to decrypt incoming ones.
///
/// Messages are encrypted into `EncryptionFrame`s. memberlist's encryption version 0 pads the message (PKCS #7) and
/// version 1 does not. Both are accepted; version 1 is sent.
package struct Keyring: Sendable {
  private static let maxFileBytes = GossipLimits.maxKeyFileBytes
  private static let paddingBlockBytes = 16

  package let keys: [GossipKey]

  /// Returns nil if `keys` is empty.
  package init?(keys: [GossipKey]) {
    guard !keys.isEmpty else { return nil }
    self.keys = keys
  }

  /// Reads a key file, which has one base64 key per line. Blank lines and lines that begin with `#` are skipped. Error
  /// messages never contain a key.
  ///
  /// - Parameter origin: the flag or argument that named the file, for error messages.
  package static func reading(
    file path: String, origin: String = "flag --gossip-key-file"
  ) throws(UsageError) -> Keyring {
    try reading(named: path, origin: origin) { () throws(FileError) in try File(path) }
  }

  package var fileText: String {
    "# The first key encrypts, all decrypt. Written by `ignareo keys`.\n" + keys.map { $0.base64 + "\n" }.joined()
  }

  /// Atomically replaces the key file at `path`, following symbolic links. Blocks on file I/O.
  func write(to path: String) throws(FileError) -> AtomicFile.Outcome {
    try AtomicFile.write(Array(fileText.utf8), to: Directory.resolve(path))
  }

  package static func readingStandardInput(origin: String) throws(UsageError) -> Keyring {
    try reading(named: File.standardInput.name, origin: origin) { File.standardInput }
  }

  private static func reading(
    named path: String, origin: String, open: () throws(FileError) -> File
  ) throws(UsageError) -> Keyring {
    func usageError(_ why: String) -> UsageError { UsageError(origin: origin, reason: why) }
    let bytes: [UInt8]
    do { bytes = try open().readToEnd(limit: maxFileBytes) } catch {
      throw usageError("\(path) cannot be read: \(error.systemMessage)")
    }
    guard bytes.count < maxFileBytes else { throw usageError("\(path) is too long for a key file") }
    var keys: [GossipKey] = []
    let text = String(decoding: bytes, as: UTF8.self)
    let lines = text.split(omittingEmptySubsequences: false) { $0.isNewline }
    for (index, line) in lines.enumerated() {
      let text = String(line.filter { !$0.isWhitespace })
      if text.isEmpty || text.hasPrefix("#") { continue }
      guard let key = GossipKey(base64: text) else {
        throw usageError(
          "\(path), line \(index + 1): not 16, 24 or 32 bytes in base64; `ignareo keygen` generates a key")
      }
      if !keys.contains(key) { keys.append(key) }
    }
    guard keys.count <= GossipLimits.maxKeys else {
      throw usageError("\(path) holds \(keys.count) keys; the limit is \(GossipLimits.maxKeys)")
    }
    guard let keyring = Keyring(keys: keys) else {
      throw usageError("\(path) holds no key; `ignareo keygen` generates one")
    }
    return keyring
  }

  /// Encrypts `plain` with the primary key and a random nonce.
  package func seal(_ plain: [UInt8], associated: [UInt8] = []) -> [UInt8] {
    let nonce = GossipKey.random(EncryptionFrame.nonceBytes)
    return seal(plain, version: EncryptionFrame.unpaddedVersion, nonce: nonce, associated: associated)
  }

  /// Encrypts `plain` with the primary key and `nonce`. Outside tests, the nonce must be random: reusing a nonce with
  /// the same key exposes both messages.
  func seal(_ plain: [UInt8], version: UInt8, nonce: [UInt8], associated: [UInt8]) -> [UInt8] {
    var padded = plain
    if version == EncryptionFrame.paddedVersion {
      let padding = Self.paddingBlockBytes - plain.count % Self.paddingBlockBytes
      padded += [UInt8](repeating: UInt8(padding), count: padding)
    }
    return [version] + nonce + AESGCM.seal(padded, key: keys[0].bytes, nonce: nonce[...], associated: associated)
  }

  /// Encrypts a stream message and returns the stream header followed by the frame. The header and `label`, the
  /// cluster's `--gossip-label`, are authenticated as associated data. The label is not part of the result.
  package func sealStream(_ plain: [UInt8], label: [UInt8] = []) -> [UInt8] {
    let header = EncryptionFrame.streamHeader(messageBytes: plain.count)
    return header + seal(plain, associated: header + label)
  }

  /// Returns this keyring with `key` as the primary key.
  func reordered(primary key: GossipKey) -> Keyring { Keyring(keys: [key] + keys.filter { $0 != key })! }

  /// Decrypts `frame`, trying each key in order.
  package func open(_ frame: [UInt8], associated: [UInt8] = []) throws(CipherError) -> [UInt8] {
    try openReturningKey(frame, associated: associated).plain
  }

  /// Decrypts `frame`, and returns the plaintext together with the key that decrypted it.
  func openReturningKey(
    _ frame: [UInt8], associated: [UInt8]
  ) throws(CipherError) -> (plain: [UInt8], key: GossipKey) {
    do throws(WireError) {
      let parts = try EncryptionFrame.split(frame[...])
      for key in keys {
        let plain = AESGCM.open(
          frame[parts.ciphertext.lowerBound...], key: key.bytes, nonce: frame[parts.nonce], associated: associated)
        if let plain { return (try EncryptionFrame.unpad(plain, version: parts.version), key) }
      }
    } catch {
      throw .badFrame(error.code)
    }
    throw .noMatchingKey
  }
}

/// The reason why a message cannot be decrypted.
package enum CipherError: Error, Equatable {
  /// The frame is too short, has an unknown encryption version, or has invalid padding.
  case badFrame(WireError.Code)
  /// No key in the keyring decrypts the frame. An unencrypted message gives this error too, because it is
  /// indistinguishable from one encrypted with an unknown key.
  case noMatchingKey
}
