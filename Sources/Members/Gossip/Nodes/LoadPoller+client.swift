import HTTP
import Loop
import Messages
package import Net

extension LoadPoller {
  private static let maxBodyBytes = 1 << 20

  /// Creates a poller that fetches the load (capacity and task counts) of each node, a cluster member that runs tasks.
  /// It sends `GET /status` with `client`, over keep-alive connections. In `continuous` mode, which coordinators (the
  /// members that distribute tasks) use, a failure's reason includes the remedy if one is known.
  package convenience init(membership: Membership, client: HTTPClient, requestBuilder: MemberRequestBuilder, mode: Mode)
  {
    self.init(membership: membership, mode: mode) { name, authority, timeout, then in
      var request = requestBuilder.request("/status", of: name, at: authority)
      request.timeout = timeout
      request.maxBodyBytes = Self.maxBodyBytes
      var status = 0
      var body = [UInt8]()
      client.start(
        request, onHead: { status = $0.status }, onBody: { body += $0 },
        onEnd: { result in
          if case .failure(let error) = result {
            let remedy = mode == .continuous ? Self.remedy(for: error, at: authority) : nil
            then(.failure(reason: remedy.map { "\(error.message). \($0)" } ?? error.message))
          } else if status == 200, let load = MemberLoad(status: body) {
            then(.load(load))
          } else {
            then(.failure(reason: "\(authority) did not respond to /status like a node (status \(status))"))
          }
        })
    }
  }

  /// Returns the remedy for `error`: what the operator can do to make the node at `authority` reachable. Returns nil if
  /// no remedy is known.
  private static func remedy(for error: HTTPClientError, at authority: Authority) -> String? {
    switch error.code {
    case .connect, .timeout, .dns:
      "If it is running, allow TCP from the coordinators to \(authority). Behind NAT or in a container, forward its "
        + "HTTP and gossip ports for members only and set --advertise, or connect the hosts with WireGuard"
    case .tls: "Give it a certificate of this cluster's CA: `ignareo certs issue NAME`"
    default: nil
    }
  }
}
