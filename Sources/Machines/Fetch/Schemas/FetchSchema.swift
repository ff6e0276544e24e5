package import JSON
import Messages

/// JSON Schema (2020-12) of the arguments of `http`.
package enum FetchSchema {
  package static let value: JSONValue = .object { schema in
    schema.member("type", "object")
    schema.object("properties") { properties in
      for name in FetchArgument.allCases {
        let (description, example) = name.prose
        properties.writeSchema(name.text, description, example, raw: text(of: name))
      }
    }
    schema.member("required", [FetchArgument.url.text])
    schema.member("additionalProperties", false)
    schema.array("allOf") { rules in
      // After the size rule comes one rule for each pair of body arguments that cannot be combined.
      rules.raw(bodyLimit.utf8)
      let bodies = RequestContent.names
      for (index, first) in bodies.enumerated() {
        for second in bodies[(index + 1)...] where RequestContent.areMutuallyExclusive(first, second) {
          rules.object { rule in rule.object("not") { write(together: [first, second], into: &$0) } }
        }
      }
    }
  }

  /// Writes a schema that matches when both of these mutually exclusive arguments are set. Null counts as set only for
  /// `json`.
  private static func write(together bodies: [FetchArgument], into schema: inout JSONWriter) {
    schema.member("required", bodies.map(\.text))
    schema.object("properties") { properties in
      for name in bodies where name != .json {
        properties.object(name.text) { body in body.object("not") { $0.member("type", "null") } }
      }
    }
  }

  /// Returns the schema of one argument. Null counts as absent, except for `json`. Headers that the HTTP client manages
  /// are rejected only by `FetchCompiler`, not by the schema.
  private static func text(of name: FetchArgument) -> String {
    switch name {
    case .url: #"{"type":"string","pattern":"^[^!-~]*[Hh][Tt][Tt][Pp][Ss]?://[^/?#]"}"#
    case .method: #"{"type":["string","null"],"pattern":"\#(token){1,32}$","default":"GET"}"#
    case .query, .form: parameters
    case .headers:
      #"{"type":["object","null"],"propertyNames":{"pattern":"\#(token)+$"},"#
        + #""additionalProperties":{"type":["string","number","array"],"items":{"type":["string","number"]}}}"#
    case .auth: auth
    case .body: #"{"type":["string","null"]}"#
    case .bodyBase64: #"{"type":["string","null"],"contentEncoding":"base64"}"#
    case .bodyFile: #"{"type":["object","null"],"properties":{"append_name":{"type":"boolean"},\#(storedFile)}"#
    case .json: "{}"
    case .files: files
    case .timeout: #"{"type":["number","null"],"exclusiveMinimum":0,"maximum":2592000}"#
    case .followRedirects, .verifyTLS: #"{"type":["boolean","null"],"default":true}"#
    case .maxRedirects: #"{"type":["integer","null"],"minimum":0,"maximum":100,"default":10}"#
    case .maxBodyBytes: #"{"type":["integer","null"],"minimum":0,"default":1048576}"#
    case .follow: #"{"type":["string","array","null"],"minItems":1,"items":{"type":"string"}}"#
    case .cookies: #"{"anyOf":[{"type":["string","null"]},{"const":false}]}"#
    case .markdown: #"{"type":["boolean","string","null"]}"#
    case .proxy, .each: #"{"type":["string","null"]}"#
    case .authorities, .clientCertificate:
      #"{"type":["string","null"],"pattern":"-----BEGIN "}"#
    case .httpVersion: #"{"enum":["1.1","2",null]}"#
    case .expectStatus:
      #"{"anyOf":[\#(status),{"type":"array","minItems":1,"items":\#(status)},{"type":"null"}],"default":"<400"}"#
    case .want:
      #"{"type":["array","null"],"items":{"enum":["status","headers","body","json","bytes","timing","html"]},"#
        + #""default":["status","body"]}"#
    case .save:
      #"{"type":["object","null"],"properties":{"store":{"type":"string"},"path":{"type":["string","null"]},"#
        + #""keep_body":{"type":["boolean","null"]},"sha256":{"type":["string","null"]},"#
        + #""shared_names":{"type":["array","null"],"items":{"type":"string"}},"#
        + #""job":\#(SaveArgument.Job.schema)},"required":["store"],"additionalProperties":false}"#
    case .cache: CacheArgument.schema
    case .ignoreChecks: CheckSet.schema
    case .okIf: SuccessCondition.schema
    case .crawl: CrawlArgument.schema
    case .next:
      #"{"type":["string","object","null"],"minLength":1,"properties":{"by":{"type":"string"},"#
        + #""rows":{"type":["string","null"]},"while":{"type":["string","null"]},"total":{"type":["string","null"]},"#
        + #""max_pages":{"type":["integer","null"],"minimum":1,"maximum":100000000},"#
        + #""state":{"type":["object","null"],"readOnly":true}},"required":["by"],"additionalProperties":false}"#
    case .extract:
      #"{"type":["object","null"],"minProperties":1,"additionalProperties":{"type":"string"},"#
        + #""propertyNames":{"pattern":"^[^.\\[\\]]+(\\[\\])?$"}}"#
    }
  }

  /// Caps `max_body_bytes` unless `save` streams the body to a file, because a node holds any other body in memory.
  private static let bodyLimit =
    #"{"anyOf":[{"required":["save"],"properties":{"save":{"type":"object"}}},"#
    + #"{"properties":{"max_body_bytes":{"maximum":\#(FetchLimits.bodyBytes)}}}]}"#

  /// The schema of `query` and `form`: an object whose values are scalars or lists of scalars.
  private static let parameters =
    #"{"type":["object","null"],"additionalProperties":{"type":["string","number","boolean","null","array"],"#
    + #""items":{"type":["string","number","boolean","null"]}}}"#

  /// A user name and a password.
  private static let credentials = #"{"type":"array","items":{"type":"string"},"minItems":2,"maxItems":2}"#
  private static let auth =
    #"{"type":["object","null"],"properties":{"basic":\#(credentials),"digest":\#(credentials),"#
    + #""bearer":{"type":"string","pattern":"^[!-~]+$"},"oauth2":\#(OAuthCredentials.schema)},"#
    + #""additionalProperties":false,"anyOf":[{"type":"null"},{"oneOf":[{"required":["basic"]},"#
    + #"{"required":["digest"]},{"required":["bearer"]},{"required":["oauth2"]}]}]}"#

  /// A schema fragment for a stored file: the last entries of `properties`, and the keywords that follow it.
  private static let storedFile =
    #""store":{"type":"string"},"path":{"type":"string"}},"required":["store","path"],"additionalProperties":false"#

  private static let files =
    #"{"type":["array","null"],"items":{"type":"object","properties":{"name":{"type":"string"},"#
    + #""filename":{"type":["string","null"]},"type":{"type":["string","null"]},"#
    + #""text":{"type":["string","number","boolean"]},"file":{"type":"object","properties":{\#(storedFile)},"#
    + #""base64":{"type":"string","contentEncoding":"base64"}},"required":["name"],"#
    + #""oneOf":[{"required":["text"]},{"required":["base64"]},{"required":["file"]}],"additionalProperties":false}}"#

  /// The start of a regular expression for an HTTP token (RFC 9110, section 5.6.2). Each use appends a quantifier and
  /// `$`.
  private static let token = "^[!#$%&'*+.^_`|~0-9A-Za-z-]"
  /// A status code, a range such as `200-299`, or a comparison such as `<400`.
  private static let status =
    #"{"type":["integer","string"],"minimum":100,"maximum":999,"#
    + #""pattern":"^([<>]=?[1-9][0-9][0-9]|[1-9][0-9][0-9](-[1-9][0-9][0-9])?)$"}"#
}
