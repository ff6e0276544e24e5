internal import Clockwork
internal import Digests
internal import Fetch
internal import HTTP
internal import JSON
internal import Net

/// Builds a task's JSON result value from the parts of the HTTP response that the task's `want` argument lists.
enum ResponseValue {
  /// - Parameter fields: a JSON object with additional members for the value.
  static func of(_ page: Page, _ wants: FetchPlan.ResponseParts, fields: JSONValue?) throws -> JSONValue {
    if let value = withoutDecoding(page.response, wants, fields: fields) { return value }
    let text = wants.showsBody ? try page.text() : nil
    let json = wants.contains(.json) ? try page.json().get() : nil
    return value(page.response, wants, json: json, fields: fields) { value in
      guard let text else { return value.member("body_base64", Base64.encode(page.response.body)) }
      value.key("body")
      // `string(validating:)` writes nothing and returns nil for invalid UTF-8, which is then written with
      // replacements.
      if value.string(validating: text) == nil { value.string(String(decoding: text, as: UTF8.self)) }
    }
  }

  /// The fast path for UTF-8 bodies, which are validated and escaped in one pass. Returns nil if the body must be
  /// decoded or parsed.
  static func withoutDecoding(_ response: HTTPClientResponse, _ wants: FetchPlan.ResponseParts, fields: JSONValue?)
    -> JSONValue?
  {
    guard !wants.contains(.json) else { return nil }
    // The kinds of characters that the writer found in the body. Nil if the body is not valid UTF-8.
    var repertoire: JSONWriter.Repertoire?
    let value = value(response, wants, json: nil, fields: fields) {
      $0.key("body")
      repertoire = $0.string(validating: response.body)
    }
    guard wants.showsBody else { return value }
    let type = response.headers.firstValue("content-type")
    // The value is correct only if the body needs no charset conversion and has no byte order mark.
    guard let repertoire, case .plain(from: 0) = BodyText.of(response.body, type: type, validated: repertoire) else {
      return nil
    }
    return value
  }

  private static func value(
    _ response: HTTPClientResponse, _ wants: FetchPlan.ResponseParts, json: JSONValue?, fields: JSONValue?,
    body: (inout JSONWriter) -> Void
  ) -> JSONValue {
    // Reserve capacity only for a short body. For a long body, the writer reserves the escaped size itself.
    let shortBody = wants.showsBody && response.body.count < 512 ? response.body.count : 0
    return .object(capacity: 64 + response.url.utf8.count + shortBody) { value in
      if wants.contains(.status) { value.member("status", response.status) }
      value.member("url", response.url)
      value.member("http_version", response.httpVersion)
      fields?.forEachMember { value.member($0, $1) }
      if wants.contains(.headers) { write(response.headers, into: &value) }
      if wants.showsBody { body(&value) }
      if let json { value.member("json", json) }
      if wants.contains(.bytes) { value.member("bytes", response.bodyBytes) }
      if wants.contains(.timing) { write(response.timing, into: &value) }
    }
  }

  /// Writes the headers with lowercase names. The values of a repeated field are joined with commas (RFC 9110, section
  /// 5.3). The exception is `set-cookie`, whose values are written as an array because they may contain commas.
  private static func write(_ headers: HTTPHeaders, into value: inout JSONWriter) {
    value.object("headers") { object in
      var written: Set<String> = []
      for field in headers.all {
        let name = field.name.lowercased()
        guard written.insert(name).inserted else { continue }
        let values = headers.texts(name)
        if name == "set-cookie" {
          object.member(name, values)
        } else {
          object.member(name, values.joined(separator: ", "))
        }
      }
    }
  }

  private static func write(_ timing: HTTPClientTiming, into value: inout JSONWriter) {
    value.object("timing_ms") {
      $0.member("dns", timing.dns.inMilliseconds)
      $0.member("connect", timing.connect.inMilliseconds)
      $0.member("tls", timing.tls.inMilliseconds)
      $0.member("first_byte", timing.firstByte.inMilliseconds)
      $0.member("total", timing.total.inMilliseconds)
    }
  }
}
