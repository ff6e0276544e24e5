import Digests

/// The `Basic` authentication scheme (RFC 7617), for the user name and password in a URL's userinfo.
package enum BasicCredentials {
  /// Returns the value of the `Authorization` field.
  ///
  /// - Parameter userInfo: `user:password`, with both parts percent-encoded.
  package static func fieldValue(userInfo: [UInt8]) -> String {
    let colon = userInfo.firstIndex(of: Octet.colon) ?? userInfo.endIndex
    let user = PercentEncoding.decoded(userInfo[..<colon], plusIsSpace: false)
    let password = PercentEncoding.decoded(userInfo[colon...].dropFirst(), plusIsSpace: false)
    return "Basic \(Base64.encode(user + [Octet.colon] + password))"
  }
}
