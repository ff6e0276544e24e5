import HTTP
import Loop
import Net

/// One attempt of a request, at one coordinator.
struct CoordinatorCall: Sendable {
  struct Response: Sendable {
    let status: Int
    let headers: HTTPHeaders
    /// Empty if it was streamed.
    let body: [UInt8]
  }

  typealias Outcome = Result<Response, HTTPClientError>

  private let client: ClusterClient
  private let url: CoordinatorURL
  var request: HTTPClientRequest

  /// - Parameter request: as `ClusterClient.request` makes it.
  init(_ request: HTTPClientRequest, at url: CoordinatorURL, _ client: ClusterClient) {
    (self.client, self.url, self.request) = (client, url, request)
    self.request.url = url.description + request.url
    self.request.followsRedirects = false
    client.access.authenticate(&self.request, at: url)
  }

  func fetch() async -> Outcome {
    let transfer = client.http.transfer(for: request)
    let probe = LivenessProbe(url, client) { transfer.cancel() }
    defer { probe.stop() }
    await client.http.run(transfer)
    do throws(HTTPClientError) {
      let response = try transfer.takeResponse()
      return .success(Response(status: response.status, headers: response.headers, body: response.body))
    } catch { return .failure(probe.failure ?? error) }
  }

  /// - Parameter chunk: gets the body of a 2xx response until it returns false.
  /// - Throws: if that body breaks off; only the caller knows where to resume.
  func stream(_ chunk: @escaping ([UInt8]) -> Bool) async throws(Failure) -> Outcome {
    let stream = AnswerStream(chunk)
    let probe = LivenessProbe(url, client) { stream.cancel() }
    defer { probe.stop() }
    guard let error = await stream.run(request, client.http), !stream.isOver else {
      return .success(Response(status: stream.status, headers: stream.headers, body: stream.refused))
    }
    guard (200..<300).contains(stream.status) else { return .failure(probe.failure ?? error) }
    client.group.recordActive(url)
    client.group.recordInterruption(url)
    throw Failure(
      client.isEmbedded
        ? Failure.stalled.text
        : "the response of the coordinator at \(url) was cut off: \((probe.failure ?? error).message)",
      status: .unreachable,
      code: error.code == .timeout ? ClusterClient.silent : nil)
  }
}
