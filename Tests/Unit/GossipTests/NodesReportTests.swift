import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Swim
import Testing

@testable import Gossip

@Suite("The /nodes report") struct NodesReportTests {
  private static func member(
    _ name: String, _ state: MemberState, role: MemberRole? = .node, tags: [String: String] = [:],
    suspectedBy: [String] = [], roundTrip: Duration? = nil, isSelf: Bool = false
  ) -> ClusterMember {
    let meta =
      role == nil
      ? .foreign : MemberMeta(role: role, http: Authority(host: "10.0.0.7", port: 55568), version: "0.1.0", tags: tags)
    return ClusterMember(
      name: name, gossip: SocketAddress(ip: "10.0.0.7", port: 7946)!, state: state, incarnation: 4,
      since: Timestamp(milliseconds: 1_767_225_600_000), meta: meta, suspectedBy: suspectedBy, roundTrip: roundTrip,
      isSelf: isSelf)
  }

  private let report = NodesReport(
    members: [
      member("c1", .alive, role: .coordinator),
      member("n1", .alive, tags: ["zone": "a", "disk": "ssd"], roundTrip: .microseconds(400)),
      member("n2", .suspect, tags: ["zone": "b"], suspectedBy: ["n1", "c1"]), member("n3", .dead),
      member("n4", .left), member("plain", .alive, role: nil),
    ],
    loads: [
      "n1": MemberLoad(
        capacity: 4096, running: 120, done: 51233, failed: 12, ratePerSecond: 3110.5, loopLagMilliseconds: 0.2,
        taskTypes: ["echo", "flow"]),
      "n2": MemberLoad(capacity: 100, running: 7, isSlow: true, isDraining: true),
      "n3": MemberLoad(capacity: 9999, running: 9999),
    ])

  private func names(_ query: String) throws -> [String] {
    let filter = try NodesFilter(Query(Array(query.utf8)))
    return try JSONValue.parse(report.json(filter))["nodes"]?.elements?.compactMap { $0["name"]?.string } ?? []
  }

  @Test("the cluster totals count only nodes, and dead nodes add no capacity")
  func totals() throws {
    let cluster = try #require(try JSONValue.parse(report.json())["cluster"])
    #expect(cluster.text == #"{"alive":1,"suspect":1,"dead":1,"left":1,"capacity":4196,"running":127}"#)
  }

  @Test("the slow flag comes from gossip if a node's load is unknown, and does not change its state")
  func slowByGossip() throws {
    var slow = Self.member("s", .alive)
    slow.meta.isSlow = true
    var dead = Self.member("d", .dead)
    dead.meta.isSlow = true
    var well = Self.member("w", .alive)
    well.meta.isSlow = true
    let report = NodesReport(
      members: [slow, dead, well, Self.member("q", .alive)], loads: ["w": MemberLoad(capacity: 1, running: 0)])
    func shown(_ name: String) throws -> JSONValue { try JSONValue.parse(try #require(report.json(of: name))) }
    #expect(try shown("s")["slow"]?.bool == true && shown("s")["state"]?.string == "alive")
    #expect(try shown("q")["slow"]?.bool == false)
    #expect(try shown("w")["slow"]?.bool == false, "its load is fresher than its gossip")
    #expect(try shown("d")["slow"] == nil && shown("d")["state"]?.string == "dead")
  }

  @Test("a live node with another protocol number is an error, and adds no capacity", arguments: [nil, 18, 20])
  func incompatible(number: Int?) throws {
    let same = MemberLoad(capacity: 1, running: 0)
    var other = MemberLoad(capacity: 10, running: 0)
    other.version = number
    let coordinator = Self.member("c", .alive, role: .coordinator, isSelf: true)
    let report = NodesReport(
      members: [coordinator, Self.member("other", .alive), Self.member("same", .alive), Self.member("gone", .left)],
      loads: ["other": other, "same": same, "gone": other])
    #expect(report.members.map { report.problem(of: $0)?.severity } == [nil, .error, nil, nil])
    let text = try #require(report.problem(of: report.members[1])?.text)
    #expect(text.contains("Ignareo 0.1.0") && text.contains("Ignareo \(Release.version) (protocol 19). Upgrade"))
    #expect(try JSONValue.parse(report.json(of: "other") ?? [])["messages"]?.int == number)
    #expect(report.totals.capacity == 1)
  }

  @Test("a node's JSON has all the documented fields")
  func fields() throws {
    let json = try #require(report.json(of: "n1"))
    #expect(
      String(decoding: json, as: UTF8.self)
        == #"{"name":"n1","role":"node","state":"alive","http":"10.0.0.7:55568","gossip":"10.0.0.7:7946","#
        + #""incarnation":4,"since":"2026-01-01T00:00:00.000Z","version":"0.1.0","#
        + #""tags":{"disk":"ssd","zone":"a"},"rtt_ms":0.4,"task_types":["echo","flow"],"capacity":4096,"running":120,"#
        + #""queued":0,"done":51233,"failed":12,"rate_per_s":3110.5,"loop_lag_ms":0.2,"slow":false,"draining":false}"#)
    let suspect = try JSONValue.parse(#require(report.json(of: "n2")))
    #expect(suspect["suspected_by"]?.elements?.compactMap(\.string) == ["n1", "c1"])
    #expect(suspect["slow"]?.bool == true && suspect["draining"]?.bool == true)
    #expect(suspect["state"]?.string == "suspect" && suspect["since"]?.string == "2026-01-01T00:00:00.000Z")
    #expect(report.json(of: "nobody") == nil)
  }

  @Test("a plain memberlist peer is listed with its name and state, as role other")
  func plainPeer() throws {
    let peer = try JSONValue.parse(#require(report.json(of: "plain")))
    #expect(peer["role"]?.string == "other" && peer["state"]?.string == "alive" && peer["http"] == nil)
    let dead = try JSONValue.parse(#require(report.json(of: "n3")))
    #expect(dead["capacity"] == nil && dead["state"]?.string == "dead")
  }

  @Test(
    "filters select by state, role and tag",
    arguments: [
      ("", ["c1", "n1", "n2", "n3", "n4", "plain"]), ("state=alive", ["c1", "n1", "plain"]),
      ("state=alive&role=node", ["n1"]), ("state=dead,left", ["n3", "n4"]), ("state=dead&state=left", ["n3", "n4"]),
      ("role=coordinator", ["c1"]), ("role=other", ["plain"]), ("tag=zone=a", ["n1"]), ("tag=zone%3Da", ["n1"]),
      ("tag=zone=a&tag=disk=ssd", ["n1"]), ("tag=zone=a&tag=zone=b", []), ("tag=zone=", []),
    ])
  func filters(_ query: String, _ expected: [String]) throws { #expect(try names(query) == expected) }

  @Test("an invalid filter is rejected", arguments: ["state=alife", "role=boss", "tag=zone"])
  func badFilters(_ query: String) {
    #expect(throws: NodesFilterError.self) { try names(query) }
  }

  @Test("pagination skips no member when states change between pages, and order=trouble lists dead members first")
  func pages() throws {
    let names = (0..<12).map { "n\($0)" }
    func page(_ query: String, dead: Set<String>) throws -> JSONValue {
      let report = NodesReport(members: names.map { Self.member($0, dead.contains($0) ? .dead : .alive) }, loads: [:])
      let parsed = Query(Array(query.utf8))
      return try JSONValue.parse(report.json(NodesFilter(parsed), NodesPaging(parsed)))
    }
    func shown(_ page: JSONValue) -> [String] { page["nodes"]?.elements?.compactMap { $0["name"]?.string } ?? [] }
    let first = try page("order=trouble&limit=5", dead: ["n10", "n2"])
    #expect(shown(first) == ["n2", "n10", "n0", "n1", "n3"] && first["count"]?.int == 12)
    let next = try #require(first["next"]?.string)
    // n2 has recovered and now sorts later, which must not make the next page skip a member.
    let second = try page("order=trouble&limit=5&after=\(next)", dead: ["n10"])
    #expect(shown(second) == ["n4", "n5", "n6", "n7", "n8"])
    #expect(try shown(page("find=N1&limit=9", dead: [])) == ["n1", "n10", "n11"])
    #expect(try page("find=n1&limit=3", dead: [])["next"] == nil && page("", dead: [])["count"] == nil)
    for query in ["order=odd", "limit=0", "after=n1"] {
      #expect(throws: NodesFilterError.self) { try page(query, dead: []) }
    }
  }

  private static func report(_ resources: [String: MemberResources]) -> NodesReport {
    let loads = resources.mapValues {
      var load = MemberLoad(capacity: 1, running: 0)
      load.resources = $0
      return load
    }
    return NodesReport(members: (resources.keys + ["old"]).sorted().map { member($0, .alive) }, loads: loads)
  }

  @Test("ordering by CPU or memory lists the highest usage first, and members that report none last")
  func resourceOrders() throws {
    let uses = ["a": (0.5, 10), "b": (1.25, 20), "c": (0, 30), "d": (0.5, 0)]
    let report = Self.report(
      uses.mapValues { MemberResources(cpu: $0, cpuLimit: 2, memoryBytes: $1, memoryLimitBytes: 100) })
    for (order, expected) in ["cpu": ["b", "a", "d", "c", "old"], "memory": ["c", "b", "a", "d", "old"]] {
      var names: [String] = []
      var after: String? = ""
      while let cursor = after {
        let query = Query(Array("order=\(order)&limit=2\(cursor)".utf8))
        let page = try JSONValue.parse(report.json(.everything, NodesPaging(query)))
        names += page["nodes"]?.elements?.compactMap { $0["name"]?.string } ?? []
        after = page["next"]?.string.map { "&after=\($0)" }
      }
      #expect(names == expected)
    }
  }

  @Test(
    "memory use above 90% is a warning, and so is a store with free space below both 2% and 1 GiB",
    arguments: [
      (90, 1 << 30, 1 << 40, nil), (91, 1 << 30, 1 << 40, "90%"), (0, 1 << 30 - 1, 1 << 40, "'files'"),
      (0, 20, 1_000, nil), (0, 19, 1_000, "'files'"), (0, .max, .max, nil),
    ] as [(Int, Int, Int, String?)])
  func shortages(memory: Int, free: Int, total: Int, expected: String?) throws {
    let store = MemberResources.Store(name: "files", freeBytes: free, totalBytes: total)
    let resources = MemberResources(cpu: 2, cpuLimit: 2, memoryBytes: memory, memoryLimitBytes: 100, stores: [store])
    let node = try JSONValue.parse(try #require(Self.report(["n": resources]).json(of: "n")))
    #expect(node["problem_severity"]?.string == expected.map { _ in "warning" })
    if let expected { #expect(node["problem"]?.string?.contains(expected) == true) }
  }

  @Test("a suspect is shown with the time until it is declared dead and the time since its last response")
  func evidence() throws {
    let suspect = ClusterMember(
      name: "s", gossip: SocketAddress(ip: "10.0.0.7", port: 7946)!, state: .suspect, incarnation: 1,
      since: Timestamp(milliseconds: 0), meta: MemberMeta(role: .node, http: nil), suspectedBy: ["n1"],
      diesIn: .milliseconds(4_321))
    let report = NodesReport(members: [suspect], loads: [:], responseAges: ["s": .milliseconds(390)])
    let shown = try JSONValue.parse(#require(report.json(of: "s")))
    #expect(shown["dead_in_s"]?.double == 4.3 && shown["last_answer_s"]?.double == 0.4)
  }

  @Test("the HTML page lists each member once, and escapes names and tags")
  func page() {
    let hostile = NodesReport(
      members: [Self.member("<script>", .alive, tags: ["a": "\"&'"])] + report.members, loads: report.loads)
    let html = String(decoding: NodesPage(report: hostile).html(.everything), as: UTF8.self)
    #expect(html.hasPrefix("<!doctype html>") && !html.contains("<script>"))
    #expect(html.contains("&lt;script&gt;") && html.contains("a=&quot;&amp;&#39;"))
    #expect(html.split(separator: "<td>n1</td>", omittingEmptySubsequences: false).count == 2)
    #expect(html.contains("suspect slow draining by n1, c1"))
  }

  @Test("a node's status is parsed into a load with clamped counts, and an invalid status gives nil")
  func status() throws {
    let full = MemberLoad(
      capacity: 10, running: 1, queued: 2, done: 3, failed: 4, ratePerSecond: 5.5, loopLagMilliseconds: 0.25,
      isSlow: true, isDraining: true, taskTypes: ["echo"])
    let text =
      #"{"name":"n","capacity":10,"running":1,"queued":2,"done":3,"failed":4,"rate_per_s":5.5,"loop_lag_ms":0.25,"#
      + #""slow":true,"draining":true,"messages":19,"task_types":["echo"],"loops":[{"lag_ms":0.25}]}"#
    #expect(MemberLoad(status: Array(text.utf8)) == full)
    let huge = #"{"capacity":9223372036854775807,"running":9223372036854775807,"queued":9223372036854775807}"#
    let bounded = try #require(MemberLoad(status: Array(huge.utf8)))
    #expect([bounded.capacity, bounded.running, bounded.queued] == [1_000_000_000, 1_000_000_000, 1_000_000_000])
    for text in ["", "[]", "{}", #"{"capacity":-1}"#, #"{"capacity":"10"}"#, "<html>"] {
      #expect(MemberLoad(status: Array(text.utf8)) == nil)
    }
  }
}
