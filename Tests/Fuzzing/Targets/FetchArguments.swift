import Crawl
import Fetch
import HTTP
import JSON
import Messages

/// Fuzzes the arguments of HTTP tasks. Any arguments must either compile or be rejected, with the same result when the
/// compiler's cache is warm. The coordinator's summary of a task (`FetchOutline`) must agree with the node's compiled
/// plan on whether the request can be resent.
func fuzzFetchArguments(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  guard let arguments = try? JSONValue.parse(input(start, count)) else { return 0 }
  let compiler = FetchCompiler(urls: URLRules(target: { URLTarget(url: $0, host: "h:80") }, proxy: { $0 }))
  _ = (FetchOutline(type: "flow", args: arguments), TaskWarnings(json: arguments))
  if let plan = CrawlPlan(json: arguments), let row = arguments["step"].flatMap(CrawlStep.init)?.site {
    _ = plan.derived(for: row, sites: row.sites).json
  }
  _ = CrawlStep(json: arguments)?.site?.sites
  _ = CheckFailure(message: arguments.string ?? "")
  if let flow = try? compiler.flow(arguments) { _ = try? FlowOverrides(flow: arguments, flow, compiler) }
  let cold = try? compiler.plan(arguments)
  let warm = try? compiler.plan(arguments)
  precondition(cold?.request.headers == warm?.request.headers, "the cache changed a request")
  let outline = FetchOutline(type: "http", args: arguments)
  var collisions = WriteCollisions(generatedHeader: nil)
  precondition((collisions.add(arguments) + collisions.add(arguments)).isEmpty, "a write collides with itself")
  guard let cold else { return 0 }
  _ = cold.condition?.failure(of: arguments)
  precondition(outline?.isRepeatable == cold.isRepeatable, "the coordinator and the node disagree on resending")
  if let target = cold.request.headers["location"] {
    _ = LoginRedirect(cold.request, endedAt: target, status: 200)
    _ = LoginDenial(cold.request, status: 302, finalURL: cold.request.url, redirects: 0, location: target)
    _ = WriteRedirect(cold.request, status: 301, from: cold.request.url, to: target)
  }
  if let login = cold.request.login, login.text.utf8.count <= Secrets.maximumBytes {
    let again = try? compiler.plan(arguments.setting("cookies", to: .string(login.text))).request.login
    precondition(again?.cookies == login.cookies && again?.tokens == login.tokens, "a cookie file changed its cookies")
  }
  if let url = CrawlURL(cold.request.url), ActionLink.matches(url) { _ = ActionLink.name(of: url) }
  if let url = CrawlURL(cold.request.url) {
    _ = CookieField.partition(cold.request.headers) { LocaleChoice.isMade(by: url, name: $0, value: $1) }
  }
  if let mark = ChoiceMark(meta: arguments) {
    precondition(mark.text.utf8.allSatisfy { $0 >= 0x20 && $0 < 0x7f }, "a mark is not safe in a header")
    precondition(ChoiceMark(meta: .object { $0.member("choice", mark.text) }) == mark, "a mark changed its cookies")
  }
  return 0
}
