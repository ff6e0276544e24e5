import Digests

/// The `Basic` scheme of RFC 7617, for the user name and the password that stand in a URL.
package enum BasicCredentials {
  /// What an `Authorization` field says.
  ///
  /// - Parameter userInfo: `user:password`, each percent-encoded.
  package static func field(userInfo: [UInt8]) -> String {
    let colon = userInfo.firstIndex(of: Octet.colon) ?? userInfo.endIndex
    let user = PercentEncoding.decoded(userInfo[..<colon], plusIsSpace: false)
    let password = PercentEncoding.decoded(userInfo[colon...].dropFirst(), plusIsSpace: false)
    return "Basic \(Base64.encode(user + [Octet.colon] + password))"
  }
}
