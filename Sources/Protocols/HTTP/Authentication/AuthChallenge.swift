/// An authentication challenge from the `WWW-Authenticate` field of a 401 response: a scheme and its parameters (RFC
/// 9110, section 11.6.1).
package struct AuthChallenge: Sendable {
  /// The scheme name in lowercase, such as `basic`.
  package let name: String
  /// The parameters by lowercase name. A quoted value is stored without its quotes, but keeps its backslash escapes.
  package fileprivate(set) var parameters: [String: String] = [:]

  /// Returns the challenges of all `WWW-Authenticate` fields in `headers`. One field may hold several challenges, as in
  /// `Basic realm="a", Digest realm="b", nonce="c"`.
  package static func all(in headers: HTTPHeaders) -> [AuthChallenge] {
    headers.all.filter { $0.name.lowercased() == "www-authenticate" }.flatMap { challenges(Array($0.value.utf8)) }
  }

  private static func challenges(_ text: [UInt8]) -> [AuthChallenge] {
    var challenges: [AuthChallenge] = []
    var rest = text[...]
    while true {
      rest = rest.drop { !Octet.isToken($0) }
      guard !rest.isEmpty else { return challenges }
      let name = String(decoding: rest.prefix(while: Octet.isToken), as: UTF8.self).lowercased()
      rest = rest.drop(while: Octet.isToken)
      let afterName = rest.drop { $0 == 0x20 || $0 == 0x09 }
      // A token that is followed by `=` is a parameter name. Any other token starts a new challenge.
      guard afterName.first == Octet.equals else {
        challenges.append(AuthChallenge(name: name))
        continue
      }
      let value: ArraySlice<UInt8>
      (value, rest) = self.value(afterName.dropFirst().drop { $0 == 0x20 || $0 == 0x09 })
      guard !challenges.isEmpty else { continue }
      challenges[challenges.count - 1].parameters[name] = String(decoding: value, as: UTF8.self)
    }
  }

  /// Reads a token or quoted string from the start of `text`. Returns it without quotes, and the input that follows it.
  private static func value(_ text: ArraySlice<UInt8>) -> (ArraySlice<UInt8>, rest: ArraySlice<UInt8>) {
    guard text.first == Octet.quote else { return (text.prefix(while: Octet.isToken), text.drop(while: Octet.isToken)) }
    let inside = text.dropFirst()
    var index = inside.startIndex
    while index < inside.endIndex, inside[index] != Octet.quote {
      index += inside[index] == UInt8(ascii: "\\") ? 2 : 1
    }
    let end = min(index, inside.endIndex)
    return (inside[..<end], inside[end...].dropFirst())
  }
}
