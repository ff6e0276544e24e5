import HTTP
import JSON
import Loop
package import Net

extension NodesEndpoint {
  private static let drainTimeout: Duration = .seconds(10)
  private static let maxDrainResponseBytes = 64 << 10

  /// Handles `POST /nodes/{name}/drain`, which asks the named cluster member to finish its work and shut down. If the
  /// member is another live node (a member that runs tasks), the request is forwarded to that node's `POST /drain`.
  /// `exchange` is the client's HTTP request and the means to respond to it.
  ///
  /// - Parameter drainSelf: called instead of forwarding if the named member is this process. It must start the drain.
  ///   Nil if this process's role has no drain endpoint.
  package func drain(
    _ exchange: HTTPExchange, name: String, _ client: HTTPClient, _ requestBuilder: MemberRequestBuilder,
    drainSelf: (() -> Void)? = nil
  ) {
    guard let member = membership.member(named: name) else {
      return exchange.respond(.noMember(name, exchange.request.path))
    }
    if member.isSelf, let drainSelf {
      membership.log.audit(.drain, name, by: exchange)
      drainSelf()
      return exchange.respond(status: 202, json: Self.drainingBody(name))
    }
    guard member.isAliveOrSuspect else {
      return exchange.respond(
        .notDrainable("'\(name)' is \(member.state): there is nothing to drain.", exchange.request.path))
    }
    guard member.meta.role == .node, let http = member.meta.http else {
      return exchange.respond(
        .notDrainable(
          "'\(name)' is not a node (\(member.meta.roleName)): stop it with SIGTERM on its host.",
          exchange.request.path))
    }
    // Write the audit entry before sending the request: the node may drain even if its response is lost.
    membership.log.audit(.drain, name, by: exchange)
    exchange.loop.spawn {
      var request = requestBuilder.request("/drain", of: name, at: http, method: "POST")
      request.timeout = Self.drainTimeout
      request.maxBodyBytes = Self.maxDrainResponseBytes
      do throws(HTTPClientError) {
        let response = try await client.fetch(request)
        guard response.status == 202 else {
          return exchange.respond(
            .drainFailed("'\(name)' at \(http) returned \(response.status) for POST /drain.", exchange.request.path))
        }
        exchange.respond(status: 202, json: Self.drainingBody(name))
      } catch {
        exchange.respond(
          .drainFailed(
            "'\(name)' cannot be reached: \(error.message). Check its --http address.", exchange.request.path))
      }
    }
  }

  /// Returns the body of the 202 response to a drain request.
  private static func drainingBody(_ name: String) -> [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("name", name)
      $0.member("status", "draining")
    }
    return writer.bytes
  }
}

extension Problem {
  /// Returns the error response that this process sends when it gets no work because another member has taken its name.
  package static func nameTaken(_ detail: String) -> Problem {
    Problem(
      status: 503, code: "name_taken", title: "Another member has this one's name", detail: detail + ".", retryAfter: 10
    )
  }

  static func noMember(_ name: String, _ path: String) -> Problem {
    Problem(
      status: 404, code: "no_member", title: "No such member",
      detail: "No member is named '\(name)'; GET /nodes lists them.", instance: path)
  }

  fileprivate static func notDrainable(_ detail: String, _ path: String) -> Problem {
    Problem(status: 409, code: "not_drainable", title: "The member cannot be drained", detail: detail, instance: path)
  }

  fileprivate static func drainFailed(_ detail: String, _ path: String) -> Problem {
    Problem(status: 502, code: "not_drained", title: "The drain request failed", detail: detail, instance: path)
  }
}
