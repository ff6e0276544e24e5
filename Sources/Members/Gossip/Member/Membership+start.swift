import Clockwork
package import Flags
import HTTP
package import Loop
import Swim

extension Membership {
  /// Creates this process's cluster membership: binds the gossip port and starts to join the cluster. Call it on
  /// `loop`.
  ///
  /// - Parameters:
  ///   - http: the bound address of this process's HTTP API, from which the advertised HTTP address is derived.
  ///   - gossip: the address to bind, for both UDP and TCP. Port 0 picks a port that is free for both.
  ///   - tags: this member's tags, shown at `/nodes`.
  ///   - dataDirectory: the directory in which peers are saved for rejoining after a restart; nil saves none.
  /// - Throws: if the port is in use, a flag is invalid, the key file cannot be read, or another member has the name.
  package static func start(
    _ options: MembershipOptions, role: MemberRole, http: SocketAddress, gossip: SocketAddress,
    tags: [String: String] = [:], dataDirectory: String? = nil, on loop: EventLoop, log: Log
  ) async throws(StartError) -> Membership {
    let deadline = loop.now + GossipLimits.predecessorTimeout
    while true {
      let membership = try await bind(options, role: role, http: http, gossip: gossip, tags: tags, on: loop, log: log)
      let outcome = await membership.begin(joining: options.join, savingPeersIn: dataDirectory)
      guard case .nameTaken(let other) = outcome else { return membership }
      // A killed process keeps its name until the cluster declares it dead. A member saves only other members as peers.
      // So if the data directory has saved peers and none of them has this name, the name is presumably held by this
      // member's previous process. In that case, wait and retry.
      let name = membership.name
      let isSuccessor = membership.peers?.remembersCluster(without: name) == true && loop.now < deadline
      membership.close()
      if isSuccessor {
        log.info(
          "name_awaited", ["name": name, "held_by": "\(other)", "effect": "starts once that member is declared dead"])
        if (try? await loop.sleep(for: GossipLimits.predecessorPollInterval)) != nil { continue }
      }
      throw StartError(
        "the name '\(name)' is taken by a live member at \(other); choose another --name, or stop that one first "
          + "(if it was killed, it is declared dead within seconds)")
    }
  }

  /// Reads the gossip keys, binds the gossip port and creates the `Membership`, which has not sent anything yet.
  private static func bind(
    _ options: MembershipOptions, role: MemberRole, http: SocketAddress, gossip: SocketAddress, tags: [String: String],
    on loop: EventLoop, log: Log
  ) async throws(StartError) -> Membership {
    let keyring: Keyring?
    do throws(UsageError) {
      keyring = try options.gossipKeyFile.map { path throws(UsageError) in
        let found = try Keyring.reading(file: path)
        return options.keepsKeyHistory ? try KeyHistory.reconcile(found, in: path, log: log) : found
      }
    } catch {
      throw StartError(error)
    }
    if let path = options.gossipKeyFile { SecretFile.warnIfWorldAccessible(path, log: log) }
    let label = Array(options.gossipLabel.utf8)
    let configuration = options.profile.configuration(
      overheadBytes: Envelope.overheadBytes(isEncrypted: keyring != nil, label: label))
    let envelope = Envelope(
      keyring: keyring, label: label, compresses: options.compressesGossip, maxPayloadBytes: configuration.payloadBytes)
    let host = try await AdvertisedHost(options, listening: gossip, on: loop, log: log)
    // The relay forwards incoming messages to the `Membership`, which can be created only after the transport.
    let arrivals = ArrivalRelay()
    let transport = GossipTransport(
      loop: loop, envelope: envelope, timeout: configuration.streamTimeout, log: log
    ) { arrivals.membership?.receive($0) }
    let bound = try await ListeningAddress.bind(gossip, flag: "--gossip", includingUDP: true, on: loop, log: log) {
      address throws(LoopError) in try transport.bind(address)
    }
    do throws(StartError) {
      // The port is bound now. Do not `await` until the `Membership` is created: packets that arrive before then are
      // dropped.
      let advertised = try host.gossip(bound: bound)
      let advertisedHTTP = host.http(bound: http, gossip: advertised)
      let meta = try Self.meta(role, advertisedHTTP, tags)
      let name = options.name ?? defaultName(options.namePattern, port: advertised.port)
      return Membership(
        options, name: name, boundAddress: bound, address: advertised, meta: meta, configuration: configuration,
        transport: transport, arrivals: arrivals, on: loop, log: log)
    } catch {
      transport.close()
      throw error
    }
  }

  /// Returns this member's initial gossip metadata. Throws if the tags make it too long.
  private static func meta(
    _ role: MemberRole, _ http: Authority, _ tags: [String: String]
  ) throws(StartError) -> MemberMeta {
    let meta = MemberMeta(role: role, http: http, started: WallClock.microseconds, tags: tags)
    do throws(UsageError) {
      try meta.checkFits()
    } catch {
      throw StartError(error)
    }
    return meta
  }

  /// Returns `pattern` with its `*` replaced by `HOSTNAME-PORT`.
  private static func defaultName(_ pattern: String, port: UInt16) -> String {
    let parts = pattern.split(separator: "*", maxSplits: 1, omittingEmptySubsequences: false)
    return parts.joined(separator: "\(HostName.current ?? "member")-\(port)")
  }
}
