import Clockwork
import FakeCoordinators
import Flags
import HTTP
import JSON
import Net
import Testing

@testable import Main

@Suite("ignareo top") struct TopPageTests {
  private static let frame = #"""
    {"at":"2026-01-01T00:00:00.000Z","full":true,"cluster":{"name":"c1"},
     "tasks":{"total":1000,"ok":500,"error":20,"cancelled":0,"unknown":0,"running":80,"queued":400},
     "waiting":{"capacity":10,"limit":390},"rate_per_s":12410.5,"rates":[0,0,50,50,100,100],
     "problems":[{"kind":"limit","tasks":390,"since":"…","ends_in_s":78,"batch":"b1","name":"prices",
                  "key":"shop.example","rate_per_s":5,"message":"390 tasks at the limit of shop.example, 5/s"}],
     "batches":{"count":2,"rows":[
       {"id":"b1","name":"prices","state":"running","total":900,"ok":400,"error":20,"running":80,"queued":400,
        "rate_per_s":12,"eta_s":40,"waiting_for":"limit","errors_top":"timeout at shop.example"},
       {"id":"b2","state":"done","total":100,"ok":100,"error":0,"running":0,"queued":0,"rate_per_s":50,"eta_s":0}]},
     "nodes":[[0,0,50,0],[1,4,0,0],[2,0,1,0]],"names":["n1","n2","n3"]}
    """#

  private static func picture(_ frames: String...) throws -> ClusterSnapshot {
    var picture = ClusterSnapshot()
    for frame in frames { picture.apply(try JSONValue.parse(frame)) }
    return picture
  }

  @Test("the page shows problems first, then task counts, nodes and batches")
  func page() throws {
    let lines = TopPage(snapshot: try Self.picture(Self.frame)).lines()
    #expect(
      Array(lines.prefix(7)) == [
        "● 1 thing to look at, with 390 tasks  (c1)",
        "  390 tasks at the limit of shop.example, 5/s, about 1 min 18 s left  (batch prices)",
        "", "1,000 tasks: 500 ok, 20 error, 80 running, 400 queued (capacity 10, limit 390)",
        "12,411/s  ▁▄█  in 5 minutes", "nodes: 2 alive, 1 dead (n2)", "",
      ])
    #expect(lines[7].hasPrefix("BATCH  NAME    STATE    DONE") && lines[8].contains("46%") && lines.count == 10)
  }

  @Test("a long problem list is shortened")
  func problems() throws {
    let first = #"{"kind":"task_type","tasks":2,"message":"no node has render"}"#
    let other = #"{"kind":"paused","tasks":1,"name":"orders","message":"queue orders is paused"}"#
    let list = ([first] + Array(repeating: other, count: 9)).joined(separator: ",")
    let picture = try Self.picture(Self.frame, #"{"problems":[\#(list)],"problems_omitted":90}"#)
    #expect(
      Array(TopPage(snapshot: picture).lines(height: 24).prefix(7)) == [
        "● 100 things to look at, with 11 tasks  (c1)", "  no node has render", "  queue orders is paused",
        "  queue orders is paused", "  queue orders is paused", "  and 96 more; see `ignareo doctor`", "",
      ])
  }

  @Test("in a narrow terminal, a problem keeps its batch, and its fix gets the next line")
  func narrow() throws {
    let frame = #"{"problems":[{"name":"nightly","message":"no node has render. Start one that has it"}]}"#
    let page = TopPage(snapshot: try Self.picture(frame))
    #expect(page.lines(width: 40)[1...2] == ["  no node has render  (batch nightly)", "    Start one that has it"])
    #expect(page.lines()[1] == "  no node has render. Start one that has it  (batch nightly)")
  }

  @Test("nodes with a problem come first, then the busiest, and a short terminal shows fewer nodes")
  func nodes() throws {
    let frame = #"""
      {"full":true,"names":["idle","busy","dead","old","full","mute"],
       "usage":[[0,0,0,1,30],[1,0,120.5,150,2048,5000],[2,0],[3,0,7],[4,1,0,2,31,0.0819],[5,2]]}
      """#
    let page = TopPage(snapshot: try Self.picture(frame))
    let rows = page.lines().drop { !$0.hasPrefix("NODE") }.prefix(6).map { $0.split(separator: " ") }
    #expect(
      rows.map { $0.joined(separator: " ") } == [
        "NODE RATE CPU MEMORY DISK FREE PROBLEM", "mute - - - - error", "full 0.0/s 0.02 31.0 MB 81.9 kB warning",
        "busy 121/s 1.50 2.0 GB 5.0 GB -", "idle 0.0/s 0.01 30.0 MB - -", "old 7.0/s - - - -",
      ])
    #expect(page.lines(height: 12).contains { $0.hasPrefix("NODE (2 of 5)") })
  }

  @Test("a growing batch has counts instead of a percentage and an estimate")
  func growing() throws {
    let row = #"{"id":"b","state":"running","total":9,"added":8,"queued":2,"eta_s":40}"#
    let lines = TopPage(snapshot: try Self.picture(#"{"full":true,"batches":{"rows":[\#(row)]}}"#)).lines()
    let cells = try #require(lines.last).split(separator: " ")
    #expect(cells[3...4] == ["7", "9+"] && cells[7] == "grows")
  }

  @Test("an incremental frame replaces only the parts that have changed")
  func changes() throws {
    let picture = try Self.picture(
      Self.frame,
      #"{"at":"…","problems":[],"batches":{"count":2,"rows":[{"id":"b3","state":"running"}],"gone":["b2"]}}"#,
      #"{"at":"…","nodes":[[1,0,0,0],[3,1,0,0]],"names":{"3":"n4","0":null}}"#)
    #expect(picture.batches.compactMap { $0["id"]?.string } == ["b3", "b1"])
    #expect(picture.nodesByState.prefix(2) == [["n2", "n3"], ["n4"]])
    #expect(TopPage(snapshot: picture).lines().first == "● all is well  (c1)")
  }

  @Test("the page fits the terminal and contains no escape sequences from the data")
  func fits() throws {
    var page = TopPage(snapshot: try Self.picture(Self.frame))
    page.staleWarning = "no news for 3 s"
    let lines = page.lines(width: 50, height: 9)
    #expect(lines.count == 9 && lines.allSatisfy { TextWidth.of($0) <= 50 })
    let odd = #"{"full":true,"problems":[{"kind":"node","tasks":1,"node":"\u001b[2Jn","state":"slow"}]}"#
    #expect(TopPage(snapshot: try Self.picture(odd)).lines().allSatisfy { !$0.contains("\u{1b}") })
  }

  @Test("a single frame is shown if the output is not a terminal")
  func once() throws {
    let text = try FakeCoordinator.serveCommand { exchange, _ in
      exchange.startStream(status: 200, headers: ["Content-Type": "text/event-stream"])
      exchange.write(Array("id: 1\ndata: \(Self.frame.filter { $0 != "\n" })\n\nid: 2\ndata: {}\n\n".utf8))
    } _: { client, _ in
      TopCommand.text(try await TopCommand.frame(client))
    }
    #expect(text.hasPrefix("● 1 thing to look at"))
  }
}
