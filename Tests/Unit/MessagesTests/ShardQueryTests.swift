import Clockwork
import HTTP
import JSON
import Messages
import Testing

@Suite struct ShardQueryTests {
  private static let ids = (1...3).map { UUIDv7("0197a000-0000-7000-8000-00000000000\($0)")! }
  private static let sender = ShardSender(name: "c 1&", epoch: 7)

  private static func sent(_ items: [Query.Item]) -> Query { Query(Array(Query(items: items).encoded.utf8)) }

  @Test("the query parameters of a coordinator's shard requests survive a round trip")
  func roundTrip() throws {
    for heading in [
      ShardParameters(id: Self.ids[0], batch: "b", sender: Self.sender, acknowledgedShards: Array(Self.ids[1...])),
      ShardParameters(id: Self.ids[0], batch: nil, sender: Self.sender, trace: TraceParentTests.example),
      ShardParameters(id: Self.ids[0], batch: "b", sender: Self.sender, beginWithin: .milliseconds(1_500)),
    ] { #expect(try ShardParameters(Self.sent(heading.queryItems)) == heading) }
    for cancellation in [
      ShardResumption(after: 0, sender: Self.sender), ShardResumption(after: 12, sender: Self.sender),
    ] { #expect(try ShardResumption(Self.sent(cancellation.queryItems)) == cancellation) }
    for cancellation in [
      ShardCancellation(keepsResults: false), ShardCancellation(keepsResults: true),
      ShardCancellation(indexes: [0, 9], keepsResults: true),
      ShardCancellation(indexes: [3], keepsResults: true, returnsUnstarted: true),
    ] { #expect(try ShardCancellation(Self.sent(cancellation.queryItems)) == cancellation) }
  }

  @Test("the error for an invalid query parameter has its name, its value and the expected format")
  func faults() {
    #expect(throws: QueryParameterError(name: "id", text: "x", expected: "a UUIDv7")) {
      try ShardParameters(Query(Array("id=x".utf8)))
    }
    #expect(throws: QueryParameterError(name: "epoch", text: "-1", expected: "an integer from 0")) {
      try ShardResumption(Query(Array("epoch=-1".utf8)))
    }
    #expect(throws: QueryParameterError(name: "index", text: "a", expected: "an integer from 0")) {
      try ShardCancellation(Query(Array("index=1&index=a".utf8)))
    }
    #expect(throws: QueryParameterError(name: "keep", text: "1", expected: "true or false")) {
      try ShardCancellation(Query(Array("keep=1".utf8)))
    }
  }

  @Test("a task line has the index and the attempt number before the submitted members")
  func tasks() throws {
    var bytes: [UInt8] = []
    ShardTask.write(index: 7, attempt: 2, task: Array(#"{"task":"echo"}"#.utf8)[...], into: &bytes)
    #expect(String(decoding: bytes, as: UTF8.self) == #"{"index":7,"attempt":2,"task":"echo"}"# + "\n")
    var place = ShardTask()
    var others = [String]()
    _ = try JSONValue.parse(bytes.dropLast()) { key, value in
      if !place.consume(key, value) { others.append(key.string) }
    }
    #expect(place.index == 7 && place.attempt == 2 && others == ["task"])
  }

  @Test("a task line is appended in place, without copying the buffer")
  func tasksInPlace() {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(1_000)
    let place = bytes.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) }
    for index: UInt32 in 0..<3 {
      ShardTask.write(index: index, attempt: 1, task: Array(#"{"task":"echo"}"#.utf8)[...], into: &bytes)
      #expect(bytes.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) } == place)
    }
  }

  @Test("a node's shard list survives a round trip, and a malformed list throws ListError")
  func held() throws {
    let shards = [
      RetainedShard(
        id: Self.ids[0], batch: Self.ids[1], epoch: 7, indexes: [3, 9], finishedCount: 1, isAttached: true),
      RetainedShard(id: Self.ids[2], batch: nil, epoch: 0, indexes: [], finishedCount: 0, isAttached: false),
    ]
    var writer = JSONWriter()
    writer.object { object in
      object.array("shards") { array in
        for shard in shards { shard.write(batch: shard.batch?.text, coordinator: "c1", into: &array) }
      }
    }
    #expect(try RetainedShard.list(writer.bytes) == shards)
    for bad in [
      "", "[]", "{}", #"{"shards":7}"#, #"{"shards":[7]}"#, #"{"shards":[{"id":"x"}]}"#,
      #"{"shards":[{"id":"\#(Self.ids[0].text)","epoch":1,"ended":0,"indexes":[-1]}]}"#,
      #"{"shards":[{"id":"\#(Self.ids[0].text)","epoch":1,"ended":2,"indexes":[1]}]}"#,
      #"{"shards":[{"id":"\#(Self.ids[0].text)","epoch":1,"ended":0,"indexes":["1"]}]}"#,
    ] {
      #expect(throws: RetainedShard.ListError.self, "\(bad)") { try RetainedShard.list(Array(bad.utf8)) }
    }
  }

  @Test("a node's load survives a round trip, and omitted fields get defaults")
  func load() throws {
    var load = MemberLoad(
      capacity: 10, running: 3, queued: 1, coordinators: 2, done: 5, failed: 1, ratePerSecond: 2.5,
      loopLagMilliseconds: 0.125, isSlow: true, isDraining: true, taskTypes: ["echo", "order"])
    load.version = 2
    load.repeatableTypes = ["order"]
    load.connectionsPerHost = 256
    load.resources = MemberResources(
      cpu: 1.25, cpuLimit: 2, cpuQuota: 1.5, memoryBytes: 5, memoryLimitBytes: 9,
      stores: [.init(name: "files", freeBytes: 1, totalBytes: .max)])
    var writer = JSONWriter()
    writer.object { load.write(into: &$0) }
    #expect(MemberLoad(status: writer.bytes) == load)
    let first = MemberLoad(status: Array(#"{"capacity":4,"running":0,"task_types":["echo"]}"#.utf8))
    #expect(first?.version == nil && first?.connectionsPerHost == nil && first?.repeatableTypes == [])
    #expect(first?.resources == nil)
  }
}
