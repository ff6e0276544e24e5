internal import Fetch
internal import Gate
internal import HTTP
internal import JSON
internal import Loop
internal import Net

/// A whole answer.
public struct Response: Sendable {
  public let status: Int
  /// Where the answer came from: after redirects not what was asked for.
  public let url: String
  /// `1.0`, `1.1` or `2`.
  public let httpVersion: String
  public let body: [UInt8]
  private let fields: HTTPHeaders
  let wasRedirected: Bool

  init(_ response: HTTPClientResponse) {
    (status, url, body, fields) = (response.status, response.url, response.body, response.headers)
    (httpVersion, wasRedirected) = (response.httpVersion, response.wasRedirected)
  }

  /// The fields in the order in which they came. A value that is not UTF-8 is read as ISO-8859-1, which keeps all.
  public var headers: [(name: String, value: String)] { fields.texts }

  /// The value of a field, whatever the case of its name; its values joined by ", " where it came several times.
  public func header(_ name: String) -> String? {
    let values = fields.texts(name)
    return values.isEmpty ? nil : values.joined(separator: ", ")
  }

  /// Whether the status says that it went well, or elsewhere: below 400.
  public var isOK: Bool { status < 400 }

  /// This answer, if it is one of success.
  ///
  /// - Throws: `TaskFailure.Code.httpStatus` when the status is 400 or more; it may be retried when the server is only
  ///   busy or out of order (408, 425, 429, 500, 502, 503, 504, 529, or a 403 that is a rate limit), and no sooner
  ///   than its `Retry-After` says.
  @discardableResult
  public func checked() throws -> Response {
    guard !isOK else { return self }
    let advice = RetryAdvice(status: status, headers: fields, body: body, now: WallClock.now)
    var failure = TaskFailure(
      .httpStatus, "\(place) responded \(status)", isRetryable: advice.isRetryable,
      mayHaveTakenEffect: advice.mayHaveExecuted || wasRedirected)
    (failure.retryAfter, failure.isAccessDenied) = (advice.delay, advice.isAccessDenied)
    throw failure
  }

  /// The body in the charset that a byte order mark, the `Content-Type` or the page itself names. What has no meaning
  /// there is replaced by U+FFFD.
  ///
  /// It is read anew each time, on the loop's thread: keep what is long.
  public var text: String {
    let text = BodyText.read(body, type: fields.firstValue("content-type"))
    return String(decoding: text ?? body, as: UTF8.self)
  }

  /// - Throws: `TaskFailure.Code.assertion` when the body is not JSON.
  public func json() throws -> AnyJSON {
    let text = BodyText.read(body, type: fields.firstValue("content-type"), isJSON: true)
    do { return AnyJSON(try JSONValue.parse(text ?? body)) } catch {
      throw TaskFailure(.assertion, "\(place) responded \(status) with a body that is not JSON: \(error)")
    }
  }

  /// - Throws: `TaskFailure.Code.assertion` when the body is not JSON, or not of this shape.
  public func json<Value: Decodable>(as type: Value.Type) throws -> Value {
    do { return try json().decode(as: type) } catch let error as DecodingError {
      throw TaskFailure(.assertion, "\(place) responded \(status) with JSON of an unexpected shape: \(error)")
    }
  }

  private var place: String { URLTarget.forPeople(url) }
}
