import Clockwork
import JSON
import Testing

@testable import Flow

private let waiting = #"{"poll":{"get":"http://h/","as":"i"},"until":{"from":"i.status","equals":200},"#

private func poll(_ fields: String) throws -> FlowPlan { try plan(#"{"steps":[\#(waiting)\#(fields)}]}"#) }

@Suite("Polls in virtual time")
struct PollTests {
  @Test("a poll's requests start every_s apart, regardless of response time")
  func rhythm() throws {
    let run = FlowRun(try poll(#""every_s":0.5"#), latency: 0.2) { _, number in
      .body("", status: number < 3 ? 204 : 200)
    }
    #expect(run.times == [0, 0.5, 1, 1.5])
    #expect(run.value?.isNull == true)
  }

  @Test("a poll never sends a request before the previous response has arrived")
  func slow() throws {
    let run = FlowRun(try poll(#""every_s":0.5"#), latency: 0.7) { _, number in
      .body("", status: number < 2 ? 204 : 200)
    }
    #expect(run.times == [0, 0.7, 1.4])
    #expect(run.sleeps == [0, 0])
  }

  @Test("every_s defaults to one second")
  func pause() throws {
    let run = FlowRun(try poll(#""for_s":3"#)) { _, _ in .body("", status: 204) }
    #expect(run.times == [0, 1, 2])
  }

  @Test("a poll whose condition is not met within for_s times out at its step, as soon as no further request fits")
  func window() throws {
    let run = FlowRun(try poll(#""every_s":0.2,"for_s":1"#)) { _, _ in .body("", status: 204) }
    #expect(run.times.count == 5)
    #expect(run.failure?.code == .timeout)
    #expect(run.failure?.pointer == "/steps/0")
    #expect(
      run.failure?.message
        == "/steps/0 (poll): the condition was not met within 1 s and 5 rounds: i.status was 204; "
        + "it waited until i.status equals 200")
    #expect(run.failure?.mayHaveTakenEffect == false)
  }

  @Test("each request of a poll carries the poll's deadline")
  func deadline() throws {
    let run = FlowRun(try poll(#""for_s":60"#)) { _, _ in .body("") }
    #expect(run.requests.first?.deadline == .zero + .seconds(60))
    #expect(FlowRun(try poll(#""every_s":1"#)) { _, _ in .body("") }.requests.first?.deadline == nil)
  }

  @Test("a poll's request is rendered again each time, and can use the previous response")
  func anew() throws {
    let flow = #"""
      {"steps":[{"set":{"i":{"status":"first"}}},
      {"poll":{"get":"http://h/{{i.status}}","as":"i"},"until":{"from":"i.status","equals":3}}]}
      """#
    let run = FlowRun(try plan(flow)) { _, number in .body("", status: number + 1) }
    #expect(run.urls == ["GET http://h/first", "GET http://h/1", "GET http://h/2"])
  }

  @Test("a permanent failure ends the poll immediately with that failure's code")
  func failure() throws {
    for failure in [
      FlowFailure(.httpStatus, "h answered 404", isRetryable: false), FlowFailure(.badArguments, "no URL"),
      FlowFailure(.tls, "self-signed"), FlowFailure(.dns, "no such host"), FlowFailure(.tooLarge, "too large"),
    ] {
      let run = FlowRun(try poll(#""every_s":1"#)) { _, _ in .failure(failure) }
      #expect(run.failure?.code == failure.code && run.times == [0])
      #expect(run.failure?.message == "/steps/0 (poll): \(failure.message)")
    }
  }
}

@Suite("Polls with transient failures")
struct TransientFailureTests {
  private static let busy = FlowFailure(.httpStatus, "h answered 503", isRetryable: true)
  private static let transientFailures = [
    busy, FlowFailure(.connect, "h refused"), FlowFailure(.lost, "h broke off", mayHaveTakenEffect: true),
    FlowFailure(.timeout, "h was silent"),
  ]

  @Test("a poll continues at its usual interval after a transient failure, even on its first request")
  func transientFailure() throws {
    for failure in Self.transientFailures {
      let run = FlowRun(try poll(#""every_s":0.5,"for_s":60"#)) { _, number in
        [0, 1, 3].contains(number) ? .failure(failure) : .body("", status: number < 4 ? 204 : 200)
      }
      #expect(run.times == [0, 0.5, 1, 1.5, 2] && run.value?.isNull == true, "\(failure)")
    }
  }

  @Test("a poll honors Retry-After, and passes the delay on to the next attempt if the poll ends first")
  func retryAfter() throws {
    var busy = Self.busy
    busy.retryAfter = .seconds(3)
    let run = FlowRun(try poll(#""every_s":0.5,"for_s":7"#)) { _, _ in .failure(busy) }
    #expect(run.times == [0, 3, 6] && run.failure?.code == .timeout && run.failure?.retryAfter == .seconds(3))
    var machine = FlowMachine(try poll(#""every_s":1"#))
    let date = Timestamp(milliseconds: 0)
    for input in [FlowMachine.Input.start, .failed(busy)] { _ = machine.handle(input, at: .zero, date: date) }
    let end = machine.handle(.timedOut("over"), at: .zero + .seconds(1), date: date)
    if case .failed(let failure) = end {
      #expect(failure.retryAfter == .seconds(2))
    } else {
      Issue.record("it goes on")
    }
  }

  @Test("a DNS or TLS failure is transient if an earlier request of the poll succeeded")
  func known() throws {
    for code in [FlowFailure.Code.dns, .tls] {
      let run = FlowRun(try poll(#""every_s":1"#)) { _, number in
        number == 1 ? .failure(FlowFailure(code, "not now")) : .body("", status: number == 0 ? 204 : 200)
      }
      #expect(run.times == [0, 1, 2])
    }
  }

  @Test("a poll that times out reports the outcome of its last request")
  func last() throws {
    func message(_ response: (Int) -> FlowRun.Response) throws -> String? {
      let run = FlowRun(try poll(#""every_s":1,"for_s":3"#)) { _, number in response(number) }
      #expect(run.failure?.code == .timeout && run.times == [0, 1, 2])
      return run.failure?.message
    }
    #expect(
      try message { _ in .failure(Self.busy) }
        == "/steps/0 (poll): still failing after 3 s and 3 rounds: h answered 503")
    #expect(
      try message { $0 < 2 ? .failure(Self.busy) : .body("", status: 204) }?.contains("i.status was 204") == true)
  }

  @Test("a poll whose deadline cuts off its last request reports the previous outcome")
  func cutOff() throws {
    let run = FlowRun(try poll(#""every_s":1,"for_s":3"#), latency: 1.5) { _, number in
      .failure(number == 0 ? Self.busy : FlowFailure(.timeout, "h was silent"))
    }
    #expect(run.times == [0, 1.5])
    #expect(run.failure?.message.hasSuffix("after 3 s and 2 rounds: h answered 503") == true)
  }

  @Test("a poll whose attempt times out first reports both the timeout and the last failure")
  func attempt() throws {
    let run = FlowRun(try poll(#""every_s":1"#)) { _, number in number < 2 ? .failure(Self.busy) : .outOfTime }
    #expect(run.failure?.message == "/steps/0 (poll): time was up: h answered 503")
    let first = FlowRun(try poll(#""every_s":1"#)) { _, _ in .outOfTime }
    #expect(first.failure?.message == "/steps/0 (poll): time was up")
  }

  @Test("a poll continues after a temporary non-JSON page or a price that is not a number")
  func otherPage() throws {
    let until = #""until":{"from":"i.json/price|number","less_than":1500}"#
    let flow =
      #"{"steps":[{"poll":{"get":"http://h/","as":"i","want":["json"]},\#(until)}],"return":"{{i.json/price}}"}"#
    let pages = ["<p>Back soon</p>", #"{"price":"–"}"#, #"{"price":"$1,500.00"}"#, #"{"price":"$1,499.00"}"#]
    let run = FlowRun(try plan(flow)) { _, number in .body(pages[number]) }
    #expect(run.times == [0, 1, 2, 3] && run.value?.string == "$1,499.00")
  }

  @Test("a poll that sends POST requests may have had a side effect, even if the response was lost")
  func ledger() throws {
    let flow = #"{"steps":[{"poll":{"post":"http://h/","as":"i"},"until":{"from":"i.status","equals":200},"for_s":1}]}"#
    #expect(
      FlowRun(try plan(flow)) { _, _ in .failure(Self.transientFailures[1]) }.failure?.mayHaveTakenEffect == false)
    #expect(FlowRun(try plan(flow)) { _, _ in .failure(Self.transientFailures[2]) }.failure?.mayHaveTakenEffect == true)
  }

  @Test("the timeout message names the conditions that were not met")
  func which() throws {
    let until = { (condition: String) in
      #"{"steps":[{"poll":{"get":"http://h/","as":"i"},"until":\#(condition),"for_s":1}]}"#
    }
    let ready = #"{"from":"i.json/ready","equals":true}"#
    let queued = #"{"from":"i.json/queue","less_than":1}"#
    for (condition, seen) in [
      (#"{"all":[\#(queued),\#(ready)]}"#, ": i.json/ready was false; "),
      (
        #"{"any":[{"not":\#(queued)},\#(ready)]}"#,
        ": it was true that i.json/queue less_than 1, i.json/ready was false; "
      ),
      (#"{"from":"i.json/reddy","equals":true}"#, ": i.json/reddy was missing: i.json has ready, queue; "),
    ] {
      let run = FlowRun(try plan(until(condition))) { _, _ in .body(#"{"ready":false,"queue":0}"#) }
      #expect(run.failure?.message.contains(seen) == true, "\(run.failure?.message ?? "")")
    }
  }
}
