import Digests
import HTTP
import JSON

/// A key request from one cluster member to another: list the keyring (the keys that encrypt gossip), or change it, as
/// in a key rotation. It is sent as a memberlist user message on an encrypted TCP stream, and the encryption proves
/// that the sender has a gossip key. Members that are not Ignareo do not support key requests and are not sent any.
enum KeyRequest: Equatable {
  case list
  /// Changes the keyring. `challenge` is the anti-replay token from the receiver's last response. `expected` lists the
  /// keys that the receiver had when the sender checked that the change is safe. The receiver responds with
  /// `KeyResponse.conflict` if its keys have changed since.
  case change(KeyChange, challenge: [UInt8], expected: [KeyFingerprint])

  /// Decodes a user message. Returns nil if it is not a valid key request.
  init?(_ bytes: [UInt8]) {
    guard bytes.first == UInt8(ascii: "{"), bytes.count <= GossipLimits.maxKeyRequestBytes,
      let value = try? JSONValue.parse(bytes), value["ignareo"]?.string == KeyResponse.messageType,
      let verb = value["order"]?.string
    else { return nil }
    // On the wire, the `order` field names the operation, and `tell` means list.
    if verb == "tell" {
      self = .list
    } else {
      guard let change = KeyChange(verb, value), let challenge = value["challenge"]?.string.flatMap(Base64.decode),
        let expected = value["expected"]?.elements?.compactMap({ $0.string.flatMap { KeyFingerprint($0) } })
      else { return nil }
      self = .change(change, challenge: challenge, expected: expected)
    }
  }

  var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("ignareo", KeyResponse.messageType)
      switch self {
      case .list: $0.member("order", "tell")
      case .change(let change, let challenge, let expected):
        $0.member("order", change.verb)
        change.writeKey(into: &$0)
        $0.member("challenge", Base64.encode(challenge))
        $0.member("expected", expected.map(\.text))
      }
    }
    return writer.bytes
  }
}

extension KeyChange {
  /// Decodes a change. Returns nil if the verb is unknown, or its key or fingerprint is missing or invalid.
  init?(_ verb: String, _ value: JSONValue) {
    let fingerprint = value["fingerprint"]?.string.flatMap { KeyFingerprint($0) }
    switch verb {
    case "install":
      guard let key = value["key"]?.string.flatMap({ GossipKey(base64: $0) }) else { return nil }
      self = .install(key)
    case "use":
      guard let fingerprint else { return nil }
      self = .use(fingerprint)
    case "remove":
      guard let fingerprint else { return nil }
      self = .remove(fingerprint)
    default: return nil
    }
  }

  func writeKey(into writer: inout JSONWriter) {
    switch self {
    case .install(let key): writer.member("key", key.base64)
    case .use(let fingerprint), .remove(let fingerprint): writer.member("fingerprint", fingerprint.text)
    }
  }
}

/// The response to a key request: the member's keys, or the reason why the request failed.
enum KeyResponse: Equatable {
  /// The request succeeded. `keys` starts with the primary key, which encrypts outgoing messages; `challenge` must be
  /// sent with the next change request.
  case success(keys: [KeyFingerprint], challenge: [UInt8])
  case refused(String)
  /// The request conflicts with another change that reached the member first.
  case conflict

  /// The value of the `ignareo` field, which identifies a user message as a key request or response.
  static let messageType = "keys"

  init?(_ bytes: [UInt8]) {
    guard bytes.count <= GossipLimits.maxKeyRequestBytes, let value = try? JSONValue.parse(bytes),
      value["ignareo"]?.string == Self.messageType
    else { return nil }
    if let reason = value["refused"]?.string {
      self = value["overtaken"]?.bool == true ? .conflict : .refused(reason)
      return
    }
    let keys = value["keys"]?.elements?.compactMap { $0.string.flatMap { KeyFingerprint($0) } } ?? []
    guard !keys.isEmpty, let challenge = value["challenge"]?.string.flatMap(Base64.decode) else { return nil }
    self = .success(keys: keys, challenge: challenge)
  }

  var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("ignareo", Self.messageType)
      switch self {
      case .success(let keys, let challenge):
        $0.member("keys", keys.map(\.text))
        $0.member("challenge", Base64.encode(challenge))
      case .refused(let reason): $0.member("refused", reason)
      case .conflict:
        $0.member("refused", KeyRefusal.conflict.text)
        $0.member("overtaken", true)
      }
    }
    return writer.bytes
  }
}
