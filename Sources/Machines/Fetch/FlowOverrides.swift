package import Flow
package import HTTP
package import JSON
package import Messages

/// The `overrides` argument of a flow (a task with several steps). It applies flags such as `-H`, `--proxy` and
/// `--save` to the flow's requests and child tasks.
///
/// Credential headers are sent only to the origins of the URLs that are written in the submitted flow. Child flows
/// inherit that list as `origins`, because their own URLs may come from a response.
package final class FlowOverrides: Sendable {
  package static let name = "overrides"
  /// The arguments of `http` that can be overridden.
  package static let arguments = ["headers", "proxy", "save", "cookies", CheckSet.argument]
  static let schema =
    #"{"type":"object","properties":{"headers":{"type":"object"},"proxy":{"type":"string"},"save":{"type":"object"},"#
    + #""cookies":{"type":"string"},"ignore_checks":\#(CheckSet.schema),"#
    + #""origins":{"type":"array","items":{"type":"string"}}},"additionalProperties":false}"#

  /// Credential headers that were left out of a request, because its origin is not one that may receive them.
  package struct Withheld {
    package var names: [String] = []
    package var origin = ""

    package init() {}
  }

  package let headers: HTTPHeaders
  package let save: SaveArgument?
  package let login: LoginCookies?
  /// Whether one of the flow's own requests is meant to be saved.
  package let expectsFile: Bool
  private let ignoredChecks: CheckSet
  /// The overrides as written, plus `origins`. Child flows inherit this value.
  private let inherited: JSONValue
  /// The overrides, with each escaped `\{{` replaced by a plain `{{`.
  private let literal: JSONValue
  /// The origins that may receive credential headers.
  private let origins: [ParsedURL]
  /// The JSON pointers of the flow's final requests, to which a file name in `save` applies. Empty if a step has its
  /// own `save`, because then only such steps save.
  private let lastRequests: [String]

  /// Returns nil if the flow has no overrides.
  package init?(flow: JSONValue, _ plan: FlowPlan, _ compiler: FetchCompiler) throws(ArgumentError) {
    guard let written = flow[Self.name], !written.isNull else { return nil }
    let allowedNames = Self.arguments + ["origins"]
    for (name, member) in try Argument(written, at: "/\(Self.name)").members() {
      guard allowedNames.contains(name) else { throw member.unknown(among: allowedNames) }
      guard !member.value.text.replacing(#"\\{{"#, with: "").contains("{{") else {
        throw member.invalid("has a {{placeholder}} that is not a column; a flow's variables work only in its steps")
      }
    }
    literal = JSONValue(trusted: Array(written.text.replacing(#"\\{{"#, with: "{{").utf8)[...])
    // Validate the overrides by compiling them as an `http` task with a dummy URL.
    let sample = literal.setting("origins", to: nil).setting("url", to: .string("http://example.invalid/"))
    let compiled: FetchPlan
    do { compiled = try compiler.plan(sample) } catch {
      throw ArgumentError("/\(Self.name)\(error.message)", pointer: "/\(Self.name)\(error.pointer)")
    }
    headers = compiled.request.headers
    save = compiled.save
    ignoredChecks = compiled.request.ignoredChecks
    login = compiled.request.login
    let urls =
      written["origins"]?.elements?.compactMap(\.string)
      ?? (written["headers"] == nil ? [] : WrittenURLs.of(flow: flow))
    // Examine more URLs than the maximum number of origins, because several URLs may share an origin.
    let texts = Set(urls.prefix(8 * FetchLimits.origins).compactMap(Self.origin)).sorted().prefix(FetchLimits.origins)
    origins = texts.compactMap { ParsedURL($0) }
    inherited = written.setting("origins", to: .writing { $0.array { for text in texts { $0.string(text) } } })
    let saves = save != nil && !FlowOutline(flow).requests.contains { $0["save"] != nil }
    lastRequests = saves ? FlowOutline.lastRequests(in: flow["steps"]) : []
    // A flow that adds child tasks and saves into a directory may leave all downloads to those tasks.
    expectsFile = !lastRequests.isEmpty && !(plan.addsTasks && save?.isDirectory == true)
  }

  /// Ignores the URL from its first `{{placeholder}}` on.
  private static func origin(of url: String) -> String? { ParsedURL(String(url.prefix { $0 != "{" }))?.origin }

  /// Returns the request's arguments with the overrides applied. If `save` names a file, only the last request is
  /// saved. If it names a directory, every GET outside a `poll` step is saved too.
  package func arguments(of request: FlowRequest, masks: [SecretMask], withheld: inout Withheld) -> JSONValue {
    let isLast = lastRequests.contains(request.pointer) && request.verb != "head"
    let isDownload = !lastRequests.isEmpty && request.verb == "get" && !request.isPoll
    // The last request gets the whole `save` argument, and any other download gets only its directory.
    let save = isLast ? literal["save"] : isDownload ? directory : nil
    return applied(to: request.arguments, save: save, masks, &withheld)
  }

  /// Returns the child task with the overrides applied.
  package func task(of child: FlowChild, masks: [SecretMask], withheld: inout Withheld) -> JSONValue {
    guard let arguments = child.task["args"], arguments.kind == .object else { return child.task }
    // A child task from an `again` step is always a flow.
    switch child.isAgain ? .flow : FetchKind(task: child.task) {
    case .flow: return child.task.setting("args", to: arguments.setting(Self.name, to: inherited))
    case .http:
      let saves = arguments["save"] == nil && arguments["method"]?.string?.uppercased() != "HEAD"
      let withCookies = literal["cookies"].map { arguments.setting("cookies", to: $0) } ?? arguments
      return child.task.setting("args", to: applied(to: withCookies, save: saves ? directory : nil, masks, &withheld))
    case nil: return child.task
    }
  }

  /// The `save` argument for any request but the last. It omits `sha256`, which applies only to the last request.
  private var directory: JSONValue? { save?.isDirectory == true ? literal["save"]?.setting("sha256", to: nil) : nil }

  private func applied(to original: JSONValue, save: JSONValue?, _ masks: [SecretMask], _ withheld: inout Withheld)
    -> JSONValue
  {
    var arguments = original
    let ownCredentials = Self.credentials(in: original)
    if let proxy = literal["proxy"] { arguments = arguments.setting("proxy", to: proxy) }
    if !ignoredChecks.isEmpty {
      arguments = arguments.setting(CheckSet.argument, to: ignoredChecks.adding(to: original[CheckSet.argument]))
    }
    if let save {
      // `save.job` says that the request uses the job's shared credentials, which is false if the request has its own.
      let isOtherAccount = self.save?.job?.headers.contains(where: ownCredentials.contains) == true
      arguments = arguments.setting("save", to: isOtherAccount ? save.setting("job", to: nil) : save)
    }
    guard let overrides = literal["headers"] else { return arguments }
    let target = arguments["url"]?.string.flatMap { ParsedURL($0) }
    let isInScope = target.map { target in origins.contains { CredentialScope.extends(from: $0, to: target) } } ?? false
    var headers = arguments["headers"] ?? .null
    overrides.forEachMember { key, value in
      let name = key.string
      guard !ownCredentials.contains(name.lowercased()) else { return }
      let isForProxy = name.lowercased() == "proxy-authorization" && arguments["proxy"] != nil
      // A credential header needs an allowed origin, unless it is meant for the proxy. Other headers go to any origin.
      let scope = CredentialScope(secretMasks: masks, isStrict: Sensitivity(header: name) != .public)
      guard isInScope || isForProxy || !scope.confines(header: name, value: value.text) else {
        withheld.origin = target?.origin ?? "an invalid URL"
        return withheld.names.append(name)
      }
      // Of names that differ in case, the last one counts.
      headers = headers.setting(name, to: nil).setting(name, to: value)
    }
    return arguments.setting("headers", to: headers)
  }

  /// The lowercased names of the request's own headers that may be credentials. The overrides never replace them,
  /// because they may belong to another account or service.
  private static func credentials(in arguments: JSONValue) -> [String] {
    let names = (arguments["headers"]?.members ?? []).map { $0.key.string.lowercased() }
    return names.filter { Sensitivity(header: $0) != .public } + (arguments["auth"] == nil ? [] : ["authorization"])
  }
}
