import COpenSSL
import Digests
import HTTP

/// A bearer token for the API. Servers store only its SHA-256 digest.
package struct AccessToken: Sendable {
  private static let prefix = "ign_"
  /// The number of random bytes in a token. 256 bits cannot be guessed, so the digest needs neither a salt nor a slow
  /// hash.
  private static let randomByteCount = 32

  package let text: String

  package init(_ text: String) { self.text = text }

  package static func generate() -> AccessToken {
    var bytes = [UInt8](repeating: 0, count: randomByteCount)
    precondition(RAND_bytes(&bytes, Int32(randomByteCount)) == 1, "the system gives no randomness")
    // Convert Base64 to unpadded base64url (RFC 4648, section 5).
    let characters = Base64.encode(bytes).compactMap { character in
      switch character {
      case "+": "-" as Character
      case "/": "_"
      case "=": nil
      default: character
      }
    }
    return AccessToken(prefix + String(characters))
  }

  var digest: [UInt8] { Digest.rawSHA256(Array(text.utf8)) }
}
