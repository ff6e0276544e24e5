import Clockwork
import JSON
import Messages

/// Fuzzes the substitution and masking of secrets. The input is a secret, a line break, and a text. Both operations
/// must keep JSON valid, and masking must remove every occurrence of the secret. The text is also parsed as an RFC 3339
/// timestamp.
func fuzzSecrets(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  let lines = bytes.split(separator: 10, maxSplits: 1).map { String(decoding: $0, as: UTF8.self) }
  guard let secret = lines.first, let text = lines.last else { return 0 }
  if let time = Timestamp(rfc3339: text), time.rfc3339.utf8.count == 24, !time.rfc3339.hasPrefix("0000") {
    require(Timestamp(rfc3339: time.rfc3339) == time, "a time changes when it is written and read")
  }
  let secrets = unwrap(try? Secrets(["A": secret]), "a secret is refused")
  require(Secrets(line: secrets.line.dropLast()) == secrets, "secrets change in a shard")
  let arguments = (try? JSONValue.parse(text)) ?? .string(text)
  if let filled = try? secrets.fill(arguments) {
    require((try? JSONValue.parse(filled.bytes)) != nil, "filling makes invalid JSON")
    require((try? JSONValue.parse(secrets.mask.value(filled).bytes)) != nil, "masking makes invalid JSON")
  }
  // Check only ASCII secrets, which cannot occur in the non-ASCII replacement text.
  guard secret.utf8.count >= 4, secret.utf8.allSatisfy({ $0 < 0x80 }) else { return 0 }
  let masked = unwrap(secrets.mask.value(.string(text + secret + text)).string, "a string is none after masking")
  require(Array(masked.utf8).firstRange(of: Array(secret.utf8)) == nil, "an echo survives")
  return 0
}
