import JSON
import Testing

@testable import Main

@Suite("Commands name the cause") struct FailureCauseTests {
  @Test("`errors` and `why` show attempts that are currently failing")
  func failing() throws {
    let errors = try JSONValue.parse(
      #"{"groups":[],"failing":[{"count":9,"code":"connect","hosts":4,"top_hosts":["a"],"message":"refused"}]}"#)
    for text in [ErrorsCommand.text(errors), WhyCommand.failures(errors).joined()] {
      #expect(text.contains("4 hosts (a, …)") && text.contains("refused") && text.contains("retried"))
    }
  }

  @Test(
    "`errors` names a suspect node, and advises a retry unless the server responded", arguments: [false, true])
  func suspect(hasStatus: Bool) throws {
    let status = hasStatus ? #","http_status":403"# : ""
    let errors = try JSONValue.parse(
      #"{"id":"b1","groups":[{"count":9,"code":"x","hosts":4,"nodes":["c"],"suspect_node":"c"\#(status)}]}"#)
    let nodes = try JSONValue.parse(
      #"{"nodes":[{"name":"c","state":"alive","problem":"hangs"},{"name":"d","state":"alive","problem":"full"}]}"#)
    let text = ErrorsCommand.text(errors, nodes: nodes)
    #expect(text.contains("Only node c") && text.contains("Node c: hangs.") && !text.contains("Node d"))
    #expect(text.contains("ignareo retry b1 --code x") == !hasStatus)
    #expect(text.contains("--yes") == !hasStatus)
    #expect(WhyCommand.failures(errors).joined().contains("all on node c"))
  }

  @Test("timeouts on only one node do not lead to advice to raise --timeout")
  func timeoutsOfOneNode() throws {
    let errors = try JSONValue.parse(#"{"groups":[{"code":"timeout","message":"timeout_s","suspect_node":"c"}]}"#)
    let advice = try #require(TimeoutAdvice.text(errors: errors))
    #expect(advice.contains("Only node c") && !advice.contains("--timeout"))
  }

  @Test(
    "`why` does not suggest more capacity when a batch is waiting for the network",
    arguments: [("dns", "DNS"), ("host_down", "is down"), ("connection", "per-host")])
  func reasons(reason: String, words: String) throws {
    let text = WhyCommand.batch(try JSONValue.parse(#"{"id":"a","state":"running","waiting_for":"\#(reason)"}"#))
      .joined()
    #expect(text.contains(words) && !text.contains("--capacity"))
  }

  @Test(
    "a rate limit is suggested only after many 429 or 5xx responses",
    arguments: [(429, 50, true), (502, 50, true), (404, 50, false), (503, 9, false)])
  func advice(status: Int, count: Int, isGiven: Bool) throws {
    let batch = try #require(BatchStatus(try JSONValue.parse(#"{"id":"a","state":"done","ok":1000}"#)))
    let errors = try JSONValue.parse(#"{"groups":[{"count":\#(count),"http_status":\#(status),"examples":[0]}]}"#)
    #expect((OverloadAdvice(batch, errors: errors) != nil) == isGiven)
  }
}
