internal import Clockwork
internal import JSON
internal import Substitution

/// Builds the requests of a flow (a task that runs a scripted sequence of HTTP requests), and stores their responses in
/// the flow's variables.
extension FlowMachine {
  /// Fills in the request's placeholders and returns the effect that sends it. The request's `want` argument selects
  /// only the parts of the response that the flow refers to.
  mutating func send(_ request: RequestStep, _ poll: Poll?) throws(FlowFailure) -> Effect {
    let members = neededMembers(request)
    // The response always carries the body, so `body` and `json` are left out of `want`.
    let wantNames = members.compactMap { $0 == .body || $0 == .json ? nil : $0.want }
    variables.isSending = true
    defer { variables.isSending = false }
    let arguments: JSONValue = try .object { object throws(FlowFailure) in
      object.member("method", request.verb.rawValue.uppercased())
      for (name, template) in request.fields where name != "want" {
        object.key(name)
        try variables.write(template, into: &object, isURL: name == "url", hasSideEffects: !request.verb.isSafe)
      }
      object.member("want", wantNames)
    }
    state = .requesting(request, poll)
    return .request(
      FlowRequest(
        arguments: arguments, deadline: poll?.deadline?.at, pointer: request.pointer, verb: request.verb.rawValue,
        declaredRepeatable: request.declaredRepeatable, isWrite: !request.isRepeatable, hasEffect: request.hasEffect,
        needsText: members.contains(.body), needsJSON: members.contains(.json) || request.mustBeJSON,
        isPoll: poll != nil, isRepetition: poll?.rounds ?? 0 > 1))
  }

  /// Returns the parts of the response that the flow refers to, restricted to the step's own `want` list if it has one.
  private func neededMembers(_ request: RequestStep) -> Set<ResponseMember> {
    guard let name = request.name, let needed = plan.neededMembers[name] else { return [] }
    return request.wanted.map(needed.intersection) ?? needed
  }

  /// Stores the parts of the response that the flow refers to, under the request's variable name.
  mutating func store(_ response: FlowResponse, of request: RequestStep) throws(FlowFailure) {
    let needed = neededMembers(request)
    var stored = StoredResponse(
      summary: response.summary, members: response.members, hasSeparateJSON: response.jsonText != nil)
    if needed.contains(.json) || request.mustBeJSON {
      // Charge the parsing to the work budget, which limits how much the flow computes without yielding. Parsing costs
      // one unit per 16 bytes.
      try variables.spend(response.body.count / 16)
      do throws(JSONError) { stored.json = try response.json } catch {
        let message = stored.summary.notJSONMessage(response.body, error)
        if request.mustBeJSON { throw FlowFailure(.assertion, message) }
        stored.notJSONMessage = message
      }
    }
    if needed.contains(.body) { stored.body = response.body }
    if let name = request.name { try variables.set(name, to: stored) }
  }
}
