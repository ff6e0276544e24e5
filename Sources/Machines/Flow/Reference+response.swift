internal import Substitution

extension Reference {
  /// This placeholder reference, normalized for a variable that holds an HTTP response. A header name is lowercased,
  /// because headers are stored in lower case. A path into `body` becomes a path into `json`, the parsed body.
  var normalizedForResponse: Reference {
    guard tokens.count > 1 else { return self }
    var reference = self
    if tokens[0] == ResponseMember.headers.rawValue { reference.tokens[1] = tokens[1].lowercased() }
    if tokens[0] == ResponseMember.body.rawValue { reference.tokens[0] = ResponseMember.json.rawValue }
    return reference
  }
}
