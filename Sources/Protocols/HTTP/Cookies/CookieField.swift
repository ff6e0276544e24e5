/// The `Cookie` field of a request that brings cookies of its own besides those of a jar: servers read one field.
package enum CookieField {
  /// The value to send; nil: none.
  ///
  /// The jar's come first, as without the others. A name that the request itself brings is not sent twice: its value
  /// is the request's.
  ///
  /// - Parameter headers: the request's; its `Cookie` fields are not to be sent besides.
  package static func value(_ headers: HTTPHeaders, jar: [UInt8]?) -> [UInt8]? { value(pairs(in: headers), jar: jar) }

  /// The same for the fields of two jars.
  package static func value(_ own: [UInt8], jar: [UInt8]?) -> [UInt8]? { value(pairs(in: own[...]), jar: jar) }

  /// Divides the `Set-Cookie` fields of a response by their cookies' names and values.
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

  private static func value(_ own: [ArraySlice<UInt8>], jar: [UInt8]?) -> [UInt8]? {
    guard !own.isEmpty else { return jar }
    var field: [UInt8] = []
    if let jar {
      let names = Set(own.map(name))
      for pair in pairs(in: jar[...]) where !names.contains(name(of: pair)) { append(pair, to: &field) }
    }
    for pair in own { append(pair, to: &field) }
    return field
  }

  /// Takes out of a request, which is sent on to where an answer points, those of its own cookies that the answer sets:
  /// from here on they are the jar's. A page that waits for its cookie to change would send it in circles otherwise.
  package static func yield(_ request: inout HTTPHeaders, to answer: HTTPHeaders) {
    let bytes = answer.bytes.span
    var names: Set<ArraySlice<UInt8>> = []
    for field in answer.fields where bytes.equals("set-cookie", in: field.name) {
      names.insert(answer.bytes[SetCookieField(bytes, field.value).name])
    }
    let own = pairs(in: request)
    let kept = own.filter { !names.contains(name(of: $0)) }
    guard kept.count < own.count else { return }
    request.remove("cookie")
    guard !kept.isEmpty else { return }
    var field: [UInt8] = []
    for pair in kept { append(pair, to: &field) }
    let (start, label) = (request.bytes.count, Array("Cookie".utf8))
    let place = start + label.count
    request = HTTPHeaders(
      bytes: request.bytes + label + field,
      fields: request.fields + [HTTPHeaders.Field(name: start..<place, value: place..<place + field.count)])
  }

  static func separate(_ field: inout [UInt8]) {
    field.append(Octet.semicolon)
    field.append(Octet.space)
  }

  private static func append(_ pair: ArraySlice<UInt8>, to field: inout [UInt8]) {
    if !field.isEmpty { separate(&field) }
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

  private static func name(of pair: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    pair.firstIndex(of: Octet.equals).map { pair[..<$0] } ?? []
  }
}
