import Clockwork

@testable import DNS

/// Fuzzes the DNS resolver, using the input as every configuration file and as every response of the name server. A
/// lookup must finish exactly once, with valid addresses and a bounded TTL, and must release its query IDs.
func fuzzDNSResolver(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  let text = String(decoding: bytes, as: UTF8.self)
  let address = { (word: String) -> IPBytes? in UInt8(word).map { [10, 0, 0, $0] } }
  var configuration = ResolverConfiguration()
  configuration.resolvConf = ResolvConf(text, hostName: "box", address: address)
  configuration.hosts = HostsFile(text, address: address)
  configuration.sources = NameSources(text, resolvedIsRunning: count % 2 == 0)
  configuration.preference = AddressPreference(
    interfaces: count % 3 == 0 ? [IPBytes(repeating: 0x20, count: 16)] : [], gaiConf: text)
  _ = configuration.route(text)

  var machine = ResolverMachine(configuration, random: SplitMix64(seed: 1))
  var inputs = [ResolverInput.lookUp(WaiterID(1), host: "a.test", group: 0)]
  var now = Instant.zero
  var ids = Set<UInt16>()
  var results = 0
  while let deadline = inputs.isEmpty ? machine.nextDeadline : now {
    now = deadline
    require(now < .zero + .seconds(600), "a lookup without an end")
    var effects: [ResolverEffect] = []
    machine.handle(inputs.popLast() ?? .tick, at: now, into: &effects)
    for effect in effects {
      switch effect {
      case .send(_, let id, _, _):
        require(ids.insert(id).inserted, "an id is used twice")
        inputs.append(.received(bytes, id: id))
      case .forget(let id): require(ids.remove(id) != nil, "an id is released twice")
      case .resolveWithSystem(let host): inputs.append(.systemResponded(host: host, Resolution(.timeout)))
      case .finish(_, let resolution):
        results += 1
        require(DNSLimits.ttlRange.contains(resolution.ttl), "a TTL out of bounds")
        guard case .success(let addresses) = resolution.result else { continue }
        require(!addresses.isEmpty && addresses.allSatisfy { $0.count == 4 || $0.count == 16 }, "an invalid address")
      }
    }
  }
  require(results == 1 && ids.isEmpty, "\(results) results, \(ids.count) ids in use")
  return 0
}
