internal import Fetch
internal import Gate
internal import HTML
internal import HTTP
internal import JSON
internal import Loop
internal import Net

/// A complete HTTP response, with its body in memory.
///
/// A `Session` returns a response for any status. Call `checked()` to treat a status of 400 or higher as an error. You
/// can use a `Response` from any thread.
///
/// ```swift
/// struct Item: Decodable { let name: String }
///
/// let response = try await session.get(url).checked()
/// let items = try response.json(as: [Item].self)
/// context.log("\(response.url) lists \(items.count) items")
/// ```
public struct Response: Sendable {
  /// The HTTP status code, such as 200.
  public let status: Int
  /// The URL that returned this response. After a redirect, it differs from the requested URL.
  public let url: String
  /// The HTTP version of the response: `"1.0"`, `"1.1"` or `"2"`.
  public let httpVersion: String
  /// The bytes of the body, after any decompression.
  public let body: [UInt8]
  private let fields: HTTPHeaders
  /// Whether the request followed a redirect. If so, an earlier request in the chain may have had a side effect.
  let wasRedirected: Bool

  init(_ response: HTTPClientResponse) {
    status = response.status
    url = response.url
    body = response.body
    fields = response.headers
    httpVersion = response.httpVersion
    wasRedirected = response.wasRedirected
  }

  /// The header fields, in the order in which they were received.
  ///
  /// A value that is not valid UTF-8 is decoded as ISO-8859-1, which preserves every byte.
  public var headers: [(name: String, value: String)] { fields.texts }

  /// Returns the value of a header field, or `nil` if the response has no such field.
  ///
  /// If the field occurs more than once, its values are joined with `", "`. Use `headers` to get them separately.
  ///
  /// - Parameter name: The name of the field, which is compared case-insensitively.
  public func header(_ name: String) -> String? {
    let values = fields.texts(name)
    return values.isEmpty ? nil : values.joined(separator: ", ")
  }

  /// Whether the status is below 400. This includes redirects that were not followed.
  public var isOK: Bool { status < 400 }

  /// Returns this response if its status is below 400, and throws otherwise.
  ///
  /// - Throws: A `TaskFailure` with the code `httpStatus`. The failure is retryable if the status indicates a temporary
  ///   condition: 408, 425, 500, 502, 503, 504, 529, or a 429 or 403 that reports a rate limit. In that case,
  ///   `TaskFailure.retryAfter` holds any delay that the server requested, for example with `Retry-After`.
  @discardableResult
  public func checked() throws -> Response {
    guard !isOK else { return self }
    let advice = RetryAdvice(status: status, headers: fields, body: body, now: WallClock.now)
    var failure = TaskFailure(
      .httpStatus, "\(redactedURL) responded \(status)", isRetryable: advice.isRetryable,
      mayHaveTakenEffect: advice.mayHaveExecuted || wasRedirected)
    failure.retryAfter = advice.delay
    failure.isAccessDenied = advice.isAccessDenied
    throw failure
  }

  /// The body decoded as text.
  ///
  /// The charset comes from a byte order mark, the `Content-Type` header or the document itself, and is guessed if none
  /// is declared. Invalid byte sequences are replaced with U+FFFD.
  ///
  /// Each access decodes the whole body again on the calling thread, so store the result if the body is large.
  public var text: String {
    let text = BodyText.read(body, type: fields.firstValue("content-type"))
    return String(decoding: text ?? body, as: UTF8.self)
  }

  /// Parses the body as JSON of any shape, regardless of the response's media type.
  ///
  /// - Throws: A `TaskFailure` with the code `assertion` if the body is not valid JSON.
  public func json() throws -> AnyJSON {
    let text = BodyText.read(body, type: fields.firstValue("content-type"), isJSON: true)
    do { return AnyJSON(try JSONValue.parse(text ?? body)) } catch {
      throw TaskFailure(.assertion, "\(redactedURL) responded \(status) with a body that is not JSON: \(error)")
    }
  }

  /// Parses the body as JSON and decodes it as the given type.
  ///
  /// - Throws: A `TaskFailure` with the code `assertion` if the body is not valid JSON or does not match the type.
  public func json<Value: Decodable>(as type: Value.Type) throws -> Value {
    do { return try json().decode(as: type) } catch let error as DecodingError {
      throw TaskFailure(.assertion, "\(redactedURL) responded \(status) with JSON of an unexpected shape: \(error)")
    }
  }

  /// Returns the values that a CSS selector finds in the page, in document order. The body can be HTML or XML.
  ///
  /// The selectors are those of `ignareo run --extract`. A match yields the element's text, unless the selector ends in
  /// a pseudo-element such as `::attr(name)`, `::url(href)`, `::html` or `::markdown`. With `::json()`, each value is
  /// JSON text.
  ///
  /// ```swift
  /// let page = try await session.get(url).checked()
  /// let title = try page.select("h1").first ?? "no title"
  /// for link in try page.select("nav a::url(href)") { context.log("\(title) links to \(link)") }
  /// ```
  ///
  /// Each call parses the whole body again on the calling thread. Search a page of many megabytes in a detached task.
  ///
  /// - Throws: A `TaskFailure` with the code `badArguments` if the selector is invalid. Its code is `tooLarge` if the
  ///   selector exceeds a limit of `--extract`: on the number of matches, their size, or the work of finding them.
  public func select(_ selector: String) throws -> [String] {
    let subject = "the selector '\(selector)'"
    let compiled: Selector
    do { compiled = try Selector(selector) } catch {
      throw TaskFailure(.badArguments, "\(subject) is not a valid CSS selector: \(error.message)")
    }
    var response = HTTPClientResponse(.init(status: status, url: url, httpVersion: httpVersion, headers: fields))
    response.body = body
    let page = Page(response, to: FetchRequest(target: URLTarget(url: url, host: "")), masks: [], collectsLinks: false)
    var output = PageOutput()
    try ExtractStep(extraction: .fields(FieldSelectors(list: "values", compiled, subject: subject)))
      .apply(to: page, &output)
    return (output.fields?["values"]?.elements ?? []).map { compiled.yieldsJSON ? $0.text : $0.string ?? "" }
  }

  /// The URL for error messages, without the user info, query and fragment, which may contain secrets.
  private var redactedURL: String { URLTarget.forDisplay(url) }
}
