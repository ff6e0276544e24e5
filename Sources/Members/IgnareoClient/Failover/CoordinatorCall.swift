package import HTTP
import Loop
package import Net

/// A single attempt to send a request to one specific coordinator. While the request is in flight, a `LivenessProbe` (a
/// periodic health check) cancels it if the coordinator is frozen.
package struct CoordinatorCall: Sendable {
  package struct Response: Sendable {
    package let status: Int
    package let headers: HTTPHeaders
    /// Empty if the body was streamed.
    package let body: [UInt8]
  }

  package typealias Outcome = Result<Response, HTTPClientError>

  private let client: CoordinatorClient
  private let url: CoordinatorURL
  var request: HTTPClientRequest

  /// - Parameter request: a request from `CoordinatorClient.request`, whose `url` is only a path.
  package init(_ request: HTTPClientRequest, at url: CoordinatorURL, _ client: CoordinatorClient) {
    self.client = client
    self.url = url
    self.request = request
    self.request.url = url.description + request.url
    self.request.followsRedirects = false
    client.credentials.authenticate(&self.request, at: url)
  }

  package func fetch() async -> Outcome {
    let transfer = client.http.transfer(for: request)
    let watch = LivenessProbe.Watch(url, client) { transfer.cancel() }
    defer { watch.stop() }
    await client.http.run(transfer)
    do throws(HTTPClientError) {
      let response = try transfer.takeResponse()
      return .success(Response(status: response.status, headers: response.headers, body: response.body))
    } catch { return .failure(watch.explaining(error)) }
  }

  /// Sends the request and streams the response.
  ///
  /// - Parameter onChunk: called with each chunk of a 2xx response's body, until it returns false.
  /// - Throws: if that body is cut off. This is not retried, because only the caller knows where to resume.
  func stream(valve: StreamValve?, _ onChunk: @escaping ([UInt8]) -> Bool) async throws(ClientError) -> Outcome {
    let stream = ResponseStream(valve: valve, onChunk)
    let watch = LivenessProbe.Watch(url, client) { stream.cancel() }
    defer { watch.stop() }
    guard let error = await stream.run(request, client.http), !stream.isStopped else {
      return .success(Response(status: stream.status, headers: stream.headers, body: stream.errorBody))
    }
    // Before a 2xx response begins, a failure can still be retried. After that, the body has been cut off.
    guard (200..<300).contains(stream.status) else { return .failure(watch.explaining(error)) }
    client.recordActive(url)
    // A caller that stops reading says nothing about the coordinator.
    if !Task.isCancelled { client.group.recordInterruption(url) }
    throw ClientError(
      error.code == .timeout ? .idleTimeout : .cutOff,
      "the response of the coordinator at \(url) was cut off: \(watch.explaining(error).message)")
  }
}
