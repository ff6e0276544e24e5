// MARK: Convenience methods

/// Shorthands for `request` with the common HTTP methods.
extension Session {
  /// Sends a `GET` request and returns the complete response, whatever its status.
  ///
  /// For the parameters, see `request(_:_:query:headers:body:timeout:followsRedirects:)`.
  ///
  /// - Throws: A `TaskFailure` if the request fails, or `CancellationError` if the calling task is cancelled.
  public func get(
    _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:],
    timeout: Duration? = nil
  ) async throws -> Response {
    try await request("GET", url, query: query, headers: headers, timeout: timeout)
  }

  /// Sends a `HEAD` request and returns the response, whatever its status. The response has an empty body.
  ///
  /// For the parameters, see `request(_:_:query:headers:body:timeout:followsRedirects:)`.
  ///
  /// - Throws: A `TaskFailure` if the request fails, or `CancellationError` if the calling task is cancelled.
  public func head(
    _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:],
    timeout: Duration? = nil
  ) async throws -> Response {
    try await request("HEAD", url, query: query, headers: headers, timeout: timeout)
  }

  /// Sends a `DELETE` request and returns the complete response, whatever its status.
  ///
  /// For the parameters, see `request(_:_:query:headers:body:timeout:followsRedirects:)`.
  ///
  /// - Throws: A `TaskFailure` if the request fails, or `CancellationError` if the calling task is cancelled.
  public func delete(
    _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:],
    timeout: Duration? = nil
  ) async throws -> Response {
    try await request("DELETE", url, query: query, headers: headers, timeout: timeout)
  }

  /// Sends a `POST` request with an optional body, and returns the complete response, whatever its status.
  ///
  /// For the parameters, see `request(_:_:query:headers:body:timeout:followsRedirects:)`.
  ///
  /// - Throws: A `TaskFailure` if the request fails, or `CancellationError` if the calling task is cancelled.
  public func post(
    _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:], body: Body = .none,
    timeout: Duration? = nil
  ) async throws -> Response {
    try await request("POST", url, query: query, headers: headers, body: body, timeout: timeout)
  }

  /// Sends a `POST` request with a JSON body, and returns the complete response, whatever its status.
  ///
  /// For the parameters, see `request(_:_:query:headers:json:timeout:followsRedirects:)`.
  ///
  /// - Throws: A `TaskFailure` if encoding or the request fails, or `CancellationError` if the calling task is
  ///   cancelled.
  public func post(
    _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:],
    json: some Encodable & Sendable, timeout: Duration? = nil
  ) async throws -> Response {
    try await request("POST", url, query: query, headers: headers, json: json, timeout: timeout)
  }

  /// Sends a `PUT` request with an optional body, and returns the complete response, whatever its status.
  ///
  /// For the parameters, see `request(_:_:query:headers:body:timeout:followsRedirects:)`.
  ///
  /// - Throws: A `TaskFailure` if the request fails, or `CancellationError` if the calling task is cancelled.
  public func put(
    _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:], body: Body = .none,
    timeout: Duration? = nil
  ) async throws -> Response {
    try await request("PUT", url, query: query, headers: headers, body: body, timeout: timeout)
  }

  /// Sends a `PUT` request with a JSON body, and returns the complete response, whatever its status.
  ///
  /// For the parameters, see `request(_:_:query:headers:json:timeout:followsRedirects:)`.
  ///
  /// - Throws: A `TaskFailure` if encoding or the request fails, or `CancellationError` if the calling task is
  ///   cancelled.
  public func put(
    _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:],
    json: some Encodable & Sendable, timeout: Duration? = nil
  ) async throws -> Response {
    try await request("PUT", url, query: query, headers: headers, json: json, timeout: timeout)
  }

  /// Sends a `PATCH` request with an optional body, and returns the complete response, whatever its status.
  ///
  /// For the parameters, see `request(_:_:query:headers:body:timeout:followsRedirects:)`.
  ///
  /// - Throws: A `TaskFailure` if the request fails, or `CancellationError` if the calling task is cancelled.
  public func patch(
    _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:], body: Body = .none,
    timeout: Duration? = nil
  ) async throws -> Response {
    try await request("PATCH", url, query: query, headers: headers, body: body, timeout: timeout)
  }

  /// Sends a `PATCH` request with a JSON body, and returns the complete response, whatever its status.
  ///
  /// For the parameters, see `request(_:_:query:headers:json:timeout:followsRedirects:)`.
  ///
  /// - Throws: A `TaskFailure` if encoding or the request fails, or `CancellationError` if the calling task is
  ///   cancelled.
  public func patch(
    _ url: String, query: [(name: String, value: String)] = [], headers: [String: String] = [:],
    json: some Encodable & Sendable, timeout: Duration? = nil
  ) async throws -> Response {
    try await request("PATCH", url, query: query, headers: headers, json: json, timeout: timeout)
  }
}
