import HTTP
import Loop
package import Net

/// The HTTP handler for `/keys`, through which `ignareo keys` manages the shared keys that encrypt gossip. Every
/// cluster member serves it. `GET` lists the fingerprints (short hashes) of each member's gossip keys. `POST` changes
/// the keys cluster-wide; its body must be encrypted with one of this member's gossip keys, and must include a
/// challenge: a single-use token from an earlier `GET`, which prevents replay.
///
/// Guarded by: the loop's thread, on which the HTTP server calls `respond(to:)`.
package final class KeysEndpoint: @unchecked Sendable {
  private let keys: ClusterKeys
  private var requestsInFlight = 0
  private var keyringService: KeyringService { keys.membership.keyringService }

  package init(membership: Membership) { keys = ClusterKeys(membership: membership) }

  package func respond(to exchange: HTTPExchange) {
    guard keyringService.keyring != nil else { return exchange.respond(.gossipUnencrypted) }
    // Each request fans out to every member, so limit concurrency to keep one client from overloading the cluster.
    guard requestsInFlight < GossipLimits.maxConcurrentKeyReports else { return exchange.respond(.busy) }
    guard exchange.request.methodIs("POST") else {
      requestsInFlight += 1
      exchange.loop.spawn { [self] in
        exchange.respond(json: await keys.report().json)
        requestsInFlight -= 1
      }
      return
    }
    exchange.collectBody(upTo: GossipLimits.maxKeyRequestBytes) { [self] result in
      switch result {
      case .failure(let error): exchange.respond(error)
      case .success(let body): handleChange(body, exchange)
      }
    }
  }

  private func handleChange(_ body: [UInt8], _ exchange: HTTPExchange) {
    guard let keyring = keyringService.keyring else { return exchange.respond(.gossipUnencrypted) }
    let request: SealedKeyRequest
    do throws(SealedKeyRequest.UnsealError) { request = try SealedKeyRequest(body: body, keyring) } catch {
      return exchange.respond(Problem(error))
    }
    guard keyringService.redeemChallenge(request.challenge) else { return exchange.respond(.staleRequest) }
    requestsInFlight += 1
    exchange.loop.spawn { [self] in
      defer { requestsInFlight -= 1 }
      do throws(UnsafeKeyChange) {
        let report = try await keys.apply(request.change, isForced: request.isForced)
        let detail = request.change.verb + (request.isForced ? " force" : "")
        keys.membership.log.audit(.changeKeys, request.change.fingerprint.text, detail: detail, by: exchange)
        exchange.respond(json: report.json)
      } catch {
        exchange.respond(
          Problem(
            status: 409, code: "unsafe_key_change", title: "The change would lose members", detail: error.text + "."))
      }
    }
  }
}

extension Problem {
  fileprivate static let gossipUnencrypted = Problem(
    status: 409, code: "gossip_in_the_clear", title: "This cluster's gossip is unencrypted",
    detail:
      "It has no keys to change; start every member with --gossip-key-file FILE (`ignareo keygen` generates a key).")

  fileprivate static let busy = Problem(
    status: 503, code: "busy", title: "Too many concurrent key requests",
    detail: "\(GossipLimits.maxConcurrentKeyReports) such requests are in progress; retry in a second.", retryAfter: 1)

  fileprivate static let staleRequest = Problem(
    status: 409, code: "stale_order", title: "The key request is stale",
    detail: "Its challenge is older than a minute, already used, or another member's: get a new one from GET /keys.")

  fileprivate init(_ error: SealedKeyRequest.UnsealError) {
    switch error {
    case .notSealed:
      self = .invalidJSON(#"It must be {"sealed":"…"}: a request encrypted by `ignareo keys`, in base64."#)
    case .noMatchingKey:
      self.init(
        status: 403, code: "wrong_key", title: "Wrong gossip key",
        detail: "It must be encrypted with a gossip key that this member holds: is --gossip-key-file the cluster's?")
    case .invalidRequest:
      self.init(
        status: 400, code: "bad_order", title: "Invalid key request",
        detail: "This version does not recognize the decrypted request; check that the CLI has the same version.")
    }
  }
}
