import HTTP
import Testing

@testable import IgnareoClient

@Suite struct ClientErrorTests {
  private static func describe(_ status: Int, _ body: String) -> String {
    let response = CoordinatorCall.Response(status: status, headers: [:], body: Array(body.utf8))
    return ClientError(response, from: CoordinatorURL("http://a")!).causes.joined()
  }

  @Test("an error response is described with the invalid tasks that it lists")
  func rejection() {
    let problem = """
      {"type":"about:blank","title":"Bad tasks","status":400,"detail":"2 of 3 lines are no task","errors":[
      {"line":1,"detail":"no member \\"task\\""},{"pointer":"/tasks/2/timeout_s","detail":"not a number"},
      {"line":9,"pointer":"/args","detail":"too large"}]}
      """
    #expect(
      Self.describe(400, problem) == """
        Bad tasks: 2 of 3 lines are no task
          line 1: no member "task"
          /tasks/2/timeout_s: not a number
          line 9, /args: too large
        """)
    #expect(Self.describe(507, "{}") == "the coordinator returned 507")
  }
}
