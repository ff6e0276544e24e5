/// One of the ways in which a server that answers 401 wants to be told who asks: a member of `WWW-Authenticate`
/// (RFC 9110, section 11.6.1).
package struct AskedScheme: Sendable {
  /// In lower case: `basic`.
  package let name: String
  /// Names in lower case; values as they stand between their quotation marks.
  package fileprivate(set) var parameters: [String: String] = [:]

  /// One field may hold several, whose parameters are divided by commas, too.
  package static func all(in headers: HTTPHeaders) -> [AskedScheme] {
    headers.all.filter { $0.name.lowercased() == "www-authenticate" }.flatMap { schemes(Array($0.value.utf8)) }
  }

  private static func schemes(_ text: [UInt8]) -> [AskedScheme] {
    var schemes: [AskedScheme] = []
    var rest = text[...]
    while true {
      rest = rest.drop { !Octet.isToken($0) }
      guard !rest.isEmpty else { return schemes }
      let name = String(decoding: rest.prefix(while: Octet.isToken), as: UTF8.self).lowercased()
      rest = rest.drop(while: Octet.isToken)
      let behind = rest.drop { $0 == 0x20 || $0 == 0x09 }
      guard behind.first == Octet.equals else {
        schemes.append(AskedScheme(name: name))
        continue
      }
      let value: ArraySlice<UInt8>
      (value, rest) = self.value(behind.dropFirst().drop { $0 == 0x20 || $0 == 0x09 })
      guard !schemes.isEmpty else { continue }
      schemes[schemes.count - 1].parameters[name] = String(decoding: value, as: UTF8.self)
    }
  }

  private static func value(_ text: ArraySlice<UInt8>) -> (ArraySlice<UInt8>, rest: ArraySlice<UInt8>) {
    guard text.first == Octet.quote else { return (text.prefix(while: Octet.isToken), text.drop(while: Octet.isToken)) }
    let inside = text.dropFirst()
    var place = inside.startIndex
    while place < inside.endIndex, inside[place] != Octet.quote {
      place += inside[place] == UInt8(ascii: "\\") ? 2 : 1
    }
    let end = min(place, inside.endIndex)
    return (inside[..<end], inside[end...].dropFirst())
  }
}
