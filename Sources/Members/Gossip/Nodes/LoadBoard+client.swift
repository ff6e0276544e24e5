import Loop
import Messages
package import Net

extension LoadBoard {
  private static let bodyLimit = 1 << 20

  /// Asks over HTTP: `GET /status`, on kept-alive connections.
  package convenience init(membership: Membership, client: HTTPClient, calls: MemberCalls, mode: Mode) {
    self.init(membership: membership, mode: mode) { name, authority, timeout in
      var request = calls.request("/status", of: name, at: authority)
      request.timeout = timeout
      request.maxBodyBytes = Self.bodyLimit
      do throws(HTTPClientError) {
        let response = try await client.fetch(request)
        guard response.status == 200, let load = MemberLoad(status: response.body) else {
          return .none(reason: "\(authority) did not respond to /status like a node (status \(response.status))")
        }
        return .load(load)
      } catch {
        return .none(reason: error.message)
      }
    }
  }
}
