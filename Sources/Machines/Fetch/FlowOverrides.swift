package import Flow
import HTTP
package import JSON
package import Messages

/// A flow's `overrides`: what `-H`, `--proxy` and `--save` do to its requests, and to the tasks that it adds.
///
/// Credentials among the headers go only to the origins that the submitted flow names. Added flows inherit those as
/// `origins`, because their own variables may come from a response.
package struct FlowOverrides: Sendable {
  package static let name = "overrides"
  /// The arguments of `http` that can be overridden.
  package static let arguments = ["headers", "proxy", "save"]
  static let schema =
    #"{"type":"object","properties":{"headers":{"type":"object"},"proxy":{"type":"string"},"save":{"type":"object"},"#
    + #""origins":{"type":"array","items":{"type":"string"}}},"additionalProperties":false}"#

  /// As written, with `origins`.
  private let inherited: JSONValue
  /// Without the flow's escapes.
  private let literal: JSONValue
  private let origins: [ParsedURL]
  /// Nil if a step has its own `save`: then only such steps save.
  private let placeOfLastRequest: String?
  private let savesToDirectory: Bool

  /// Nil if the flow has none.
  package init?(flow: JSONValue, _ plan: FlowPlan, _ compiler: FetchCompiler) throws(ArgumentError) {
    guard let written = flow[Self.name], !written.isNull else { return nil }
    let known = Self.arguments + ["origins"]
    for (name, member) in try Argument(written, at: "/\(Self.name)").members() {
      guard known.contains(name) else { throw member.unknown(among: known) }
      guard !member.value.text.replacing(#"\\{{"#, with: "").contains("{{") else {
        throw member.refused("has a {{placeholder}} that is not a column; a flow's variables work only in its steps")
      }
    }
    literal = JSONValue(trusted: Array(written.text.replacing(#"\\{{"#, with: "{{").utf8)[...])
    let sample = literal.setting("origins", to: nil).setting("url", to: .string("http://example.invalid/"))
    do { savesToDirectory = try compiler.plan(sample).save?.isDirectory == true } catch {
      throw ArgumentError("/\(Self.name)\(error.message)", pointer: "/\(Self.name)\(error.pointer)")
    }
    let outline = FlowOutline(flow)
    let urls =
      written["origins"]?.elements?.compactMap(\.string)
      ?? [outline.firstURL].compactMap(\.self) + FlowOutline.writtenURLs(in: flow, limit: FetchLimits.origins)
    let texts = Set(urls.prefix(FetchLimits.origins).compactMap(Self.origin)).sorted()
    origins = texts.compactMap { ParsedURL($0) }
    inherited = written.setting("origins", to: .writing { $0.array { for text in texts { $0.string(text) } } })
    placeOfLastRequest = outline.requests.contains { $0["save"] != nil } ? nil : plan.placeOfLastRequest
  }

  private static func origin(of url: String) -> String? { ParsedURL(String(url.prefix { $0 != "{" }))?.origin }

  /// A file name is for the last request. A directory also gets every GET but a poll's.
  ///
  /// - Parameter withheld: receives the names of the headers that stay within the `CredentialScope`.
  package func arguments(of request: FlowRequest, masks: [SecretMask], withheld: inout [String]) -> JSONValue {
    let isDownload = savesToDirectory && request.verb == "get" && !request.isPoll
    let saves = placeOfLastRequest.map { isDownload || request.place == $0 && request.verb != "head" } ?? false
    return applied(to: request.arguments, saves: saves, masks, &withheld)
  }

  package func task(of child: FlowChild, masks: [SecretMask], withheld: inout [String]) -> JSONValue {
    guard let arguments = child.task["args"], arguments.kind == .object else { return child.task }
    switch child.isAgain ? .flow : FetchKind(task: child.task) {
    case .flow: return child.task.setting("args", to: arguments.setting(Self.name, to: inherited))
    case .http:
      let saves = savesToDirectory && arguments["save"] == nil && arguments["method"]?.string?.uppercased() != "HEAD"
      return child.task.setting("args", to: applied(to: arguments, saves: saves, masks, &withheld))
    case nil: return child.task
    }
  }

  private func applied(to original: JSONValue, saves: Bool, _ masks: [SecretMask], _ withheld: inout [String])
    -> JSONValue
  {
    var arguments = original
    if let proxy = literal["proxy"] { arguments = arguments.setting("proxy", to: proxy) }
    if saves, let save = literal["save"] { arguments = arguments.setting("save", to: save) }
    guard let overrides = literal["headers"] else { return arguments }
    let target = arguments["url"]?.string.flatMap { ParsedURL($0) }
    let isInScope = target.map { target in origins.contains { CredentialScope.extends(from: $0, to: target) } } ?? false
    var headers = arguments["headers"] ?? .null
    overrides.forEachMember { key, value in
      let name = key.string
      let isForProxy = name.lowercased() == "proxy-authorization" && arguments["proxy"] != nil
      let scope = CredentialScope(masks: masks, isStrict: !CredentialName.isPublicHeader(name))
      guard isInScope || isForProxy || !scope.confines(header: name, value: value.text) else {
        return withheld.append(name)
      }
      // A step with its own `auth` addresses another account or service.
      if name.lowercased() == "authorization", arguments["auth"] != nil { return }
      // Of names that differ in case, the last one counts.
      headers = headers.setting(name, to: nil).setting(name, to: value)
    }
    return arguments.setting("headers", to: headers)
  }
}
