import Clockwork
import Testing

@testable import DNS

extension ResolverConfiguration {
  init(_ resolvConf: String = "", sources: String = "files dns", preference: AddressPreference = .ipv4Only) {
    self.init()
    let address = { (text: String) -> IPBytes? in
      let bytes = text.split(separator: ".").compactMap { UInt8($0) }
      return bytes.count == 4 ? bytes : nil
    }
    self.resolvConf = ResolvConf(resolvConf, hostName: "box", address: address)
    self.sources = NameSources("passwd: ldap\nhosts:\t\(sources) # nis", resolvedIsRunning: true)
    self.preference = preference
    hosts = HostsFile("10.0.0.1 db Listed.test # a.test\r\nbroken a.test\n10.0.0.2\tlisted.test", address: address)
  }
}

/// A simulation of a resolver and its name servers. Time is virtual and counted in milliseconds.
final class World {
  struct Sent {
    let packet: Packet
    /// The last byte of the server's address.
    let server: UInt8
    let overTCP: Bool
    /// The number of queries that the servers were processing when this one arrived.
    let load: Int
  }

  private var machine: ResolverMachine
  private let respond: (Sent) -> (bytes: [UInt8], after: Int)?
  private var deliveries: [Int: [ResolverInput]] = [:]
  private var load = 0
  private var waiters = 0
  private(set) var now = 0
  private(set) var sent: [Sent] = []
  private(set) var openIDs: Set<UInt16> = []
  private(set) var systemHosts: [String] = []
  private(set) var results: [WaiterID: (resolution: Resolution, at: Int)] = [:]

  init(_ configuration: ResolverConfiguration = .init(""), respond: @escaping (Sent) -> (bytes: [UInt8], after: Int)?) {
    machine = ResolverMachine(configuration, random: SplitMix64(seed: 1))
    self.respond = respond
  }

  var successes: Int { results.values.count { (try? $0.resolution.result.get()) != nil } }
  private var instant: Instant { .zero + .milliseconds(now) }

  @discardableResult
  func lookUp(_ host: String, group: UInt64 = 0) -> WaiterID {
    waiters += 1
    handle(.lookUp(WaiterID(waiters), host: host, group: group))
    return WaiterID(waiters)
  }

  func resolve(_ host: String) -> Result<[IPBytes], LookupFailure>? {
    let waiter = lookUp(host)
    settle()
    return results[waiter]?.resolution.result
  }

  func settle() {
    while machine.nextDeadline != nil, now < 1_000_000 { run(for: 5) }
    #expect(openIDs.isEmpty)
  }

  func run(for milliseconds: Int) {
    for _ in 0..<milliseconds / 5 {
      now += 5
      for input in deliveries.removeValue(forKey: now) ?? [] {
        load -= 1
        handle(input)
      }
      while let deadline = machine.nextDeadline, deadline <= instant { handle(.tick) }
    }
  }

  func handle(_ input: ResolverInput) {
    var effects = [ResolverEffect]()
    var immediate = [ResolverInput]()
    machine.handle(input, at: instant, into: &effects)
    for effect in effects {
      switch effect {
      case .send(let bytes, let id, let server, let overTCP):
        if !openIDs.insert(id).inserted { Issue.record("id \(id) is in use") }
        sent.append(Sent(packet: Packet(query: bytes), server: server.address[3], overTCP: overTCP, load: load))
        guard let (response, delay) = respond(sent.last!) else { continue }
        if delay == 0 {
          immediate.append(.received(response, id: id))
        } else {
          load += 1
          deliveries[now + delay, default: []].append(.received(response, id: id))
        }
      case .forget(let id): if openIDs.remove(id) == nil { Issue.record("id \(id) is not in use") }
      case .resolveWithSystem(let host): systemHosts.append(host)
      case .finish(let waiter, let resolution):
        if results.updateValue((resolution, now), forKey: waiter) != nil { Issue.record("a second result") }
      }
    }
    for input in immediate { handle(input) }
  }
}
