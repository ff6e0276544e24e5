/// Functions for cookie headers. They build the `Cookie` header of a request by merging the explicit cookies, which the
/// caller set on the request, with the cookies from a cookie jar. The result is a single header, because servers read
/// only one.
package enum CookieField {
  /// Returns the value of the `Cookie` header, or nil if there are no cookies.
  ///
  /// The jar's cookies come first, in the jar's order. If the request and the jar have a cookie with the same name,
  /// only the request's is sent.
  ///
  /// - Parameters:
  ///   - headers: the request's headers. The result replaces their `Cookie` fields, which must not also be sent.
  ///   - jar: the `Cookie` header value that the jar built for this request, if any.
  package static func value(_ headers: HTTPHeaders, jar: [UInt8]?) -> [UInt8]? { value(pairs(in: headers), jar: jar) }

  /// Merges two `Cookie` header values. A cookie in `explicit` overrides one with the same name in `jar`. Returns nil
  /// if `explicit` has no cookies and `jar` is nil.
  package static func value(_ explicit: [UInt8], jar: [UInt8]?) -> [UInt8]? {
    value(pairs(in: explicit[...]), jar: jar)
  }

  /// Splits the `Set-Cookie` fields of a response into those whose cookie satisfies `isChosen` and those whose cookie
  /// does not. Fields other than `Set-Cookie` are in neither result.
  package static func partition(
    _ response: HTTPHeaders, by isChosen: (_ name: ArraySlice<UInt8>, _ value: ArraySlice<UInt8>) -> Bool
  ) -> (chosen: HTTPHeaders, others: HTTPHeaders) {
    let bytes = response.bytes.span
    var chosen: [HTTPHeaders.Field] = []
    var others: [HTTPHeaders.Field] = []
    for field in response.fields where bytes.equals("set-cookie", in: field.name) {
      let cookie = SetCookieField(bytes, field.value)
      if isChosen(response.bytes[cookie.name], response.bytes[cookie.value]) {
        chosen.append(field)
      } else {
        others.append(field)
      }
    }
    return (HTTPHeaders(bytes: response.bytes, fields: chosen), HTTPHeaders(bytes: response.bytes, fields: others))
  }

  private static func value(_ explicit: [ArraySlice<UInt8>], jar: [UInt8]?) -> [UInt8]? {
    guard !explicit.isEmpty else { return jar }
    var field: [UInt8] = []
    if let jar {
      let names = Set(explicit.map(name))
      for pair in pairs(in: jar[...]) where !names.contains(name(of: pair)) { append(pair, to: &field) }
    }
    for pair in explicit { append(pair, to: &field) }
    return field
  }

  /// Prepares a request for following a redirect. Removes each explicit cookie whose name appears in a `Set-Cookie`
  /// field of the redirect response, so that the jar's value is sent from then on.
  ///
  /// If the explicit cookie were kept, it would override the jar's new value. A page that redirects until its cookie
  /// changes would then cause a redirect loop.
  package static func removeOverriddenCookies(_ request: inout HTTPHeaders, setBy response: HTTPHeaders) {
    let bytes = response.bytes.span
    var names: Set<ArraySlice<UInt8>> = []
    for field in response.fields where bytes.equals("set-cookie", in: field.name) {
      names.insert(response.bytes[SetCookieField(bytes, field.value).name])
    }
    let explicit = pairs(in: request)
    let kept = explicit.filter { !names.contains(name(of: $0)) }
    guard kept.count < explicit.count else { return }
    request.remove("cookie")
    guard !kept.isEmpty else { return }
    var field: [UInt8] = []
    for pair in kept { append(pair, to: &field) }
    let start = request.bytes.count
    let fieldName = Array("Cookie".utf8)
    let valueStart = start + fieldName.count
    request = HTTPHeaders(
      bytes: request.bytes + fieldName + field,
      fields: request.fields + [
        HTTPHeaders.Field(name: start..<valueStart, value: valueStart..<valueStart + field.count)
      ])
  }

  static func appendSeparator(_ field: inout [UInt8]) {
    field.append(Octet.semicolon)
    field.append(Octet.space)
  }

  private static func append(_ pair: ArraySlice<UInt8>, to field: inout [UInt8]) {
    if !field.isEmpty { appendSeparator(&field) }
    field += pair
  }

  private static func pairs(in headers: HTTPHeaders) -> [ArraySlice<UInt8>] {
    var found: [ArraySlice<UInt8>] = []
    for field in headers.fields where headers.bytes.span.equals("cookie", in: field.name) {
      found += pairs(in: headers.bytes[field.value])
    }
    return found
  }

  private static func pairs(in field: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
    field.split(separator: Octet.semicolon).map(HTTPHeaders.trimmed).filter { !$0.isEmpty }
  }

  /// Returns the name of a `name=value` pair, or an empty name if the pair has no `=`.
  private static func name(of pair: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    pair.firstIndex(of: Octet.equals).map { pair[..<$0] } ?? []
  }
}
