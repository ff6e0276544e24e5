import Batch
import JSON
import Messages
import Testing

@Suite("Redaction of credentials")
struct RedactionTests {
  @Test(
    "a request's secrets are redacted, but the submitter's own data is not",
    arguments: [
      (
        #"{"task":"http","args":{"url":"http://a/","auth":{"bearer":"s3cret"},"ca":"s3cret","json":{"auth":1}}}"#,
        #"{"task":"http","args":{"url":"http://a/","auth":null,"ca":null,"json":{"auth":1}}}"#
      ),
      (
        #"{"task":"flow","args":{"steps":[{"poll":{"get":"http://a/","client_cert":"s3cret"},"for_s":1}]}}"#,
        #"{"task":"flow","args":{"steps":[{"poll":{"get":"http://a/","client_cert":null},"for_s":1}]}}"#
      ),
      (
        #"{"task":"http","args":{"url":"http://ann:s3cret@a/b@c","proxy":"me:s3cret@p:1","body":"x@y"}}"#,
        #"{"task":"http","args":{"url":"http://…@a/b@c","proxy":"…@p:1","body":"x@y"}}"#
      ),
      (
        #"{"task":"http","args":{"proxy":"http://ann:s3/#@cret@p:1"}}"#,
        #"{"task":"http","args":{"proxy":"http://…@p:1"}}"#
      ), (#"{"task":"echo","args":{"auth":"mine"}}"#, #"{"task":"echo","args":{"auth":"mine"}}"#),
    ])
  func secrets(task: String, shown: String) {
    #expect(RedactedTask(JSONValue(trusted: Array(task.utf8)[...])).document.text == shown)
  }

  @Test(
    "a credential is masked in the task, and in a result that echoes it",
    arguments: [
      #""headers":{"Authorization":"Bearer s3cret"}"#, #""headers":{"cookie":["a=b; c=s3cret"]}"#,
      #""headers":{"X-Api-Key":"s3cret"}"#, #""headers":{"X-Shop":"Custom s3cret"}"#,
      #""headers":{"Referer":"http://a/?sig=s3cret"}"#, #""form":{"user[password]":"s3cret"}"#,
      #""query":{"apiKey":["s3cret"]}"#, #""json":{"login":[{"pw":"s3cret"}]}"#, #""body":"pass=s3cret&a=b""#,
      #""body":"{\"client_secret\" : \"s3cret\"}""#, #""url":"http://a/?q=1&key=s3cret""#,
      #""url":"http://a/#access_token=s3cret""#, #""proxy":"ann:s3cret@p:1""#, #""auth":{"basic":["kept","s3cret"]}"#,
      #""proxy":"p:1:ann:s3cret""#, #""header":{"X-Shop":"Custom s3cret"}"#,
      #""url":"https://api.telegram.org/bot1:s3cret/getMe""#,
      #""vars":{"password":"s3cret"}"#, #""url":"http://a/s3cret","auth":{"bearer":"s3cret"}"#,
      #""vars":{"a":"s3cret"},"steps":[{"set":{"b":"{{a}}"}},{"get":"http://a/?token={{b|url}}"}]"#,
      #""vars":{"a":{"b":"s3cret"}},"steps":[{"get":"http://a/","headers":{"X-Shop":"{{a/b}}"}}]"#,
      #""vars":{"a":["s3cret"]},"steps":[{"for_each":"{{a}}","as":"b","do":[{"get":"http://a/?token={{b}}"}]}]"#,
      #""steps":[{"add":{"task":"http","args":{"url":"http://a/","auth":{"bearer":"s3cret"}}}}]"#,
      #""vars":{"a":"s3cret"},"steps":[{"add":{"task":"mine","args":{"password":"{{a}}"}}}]"#,
      #""vars":{"a":""},"steps":[{"get":"http://a/?token={{a}}"},{"again":{"a":"s3cret"}}]"#,
      #""steps":[{"add":{"task":"flow","args":{"vars":{"a":"s3cret"},"steps":[{"get":"http://a/?key={{a}}"}]}}}]"#,
      #""steps":[{"for_each":["s3cret"],"as":"b","do":[{"get":"http://a/","auth":{"bearer":"{{b}}"}}]}]"#,
      #""steps":[{"for_each":[{"password":"s3cret"}],"as":"u","do":[{"post":"http://a/","json":"{{u}}"}]}]"#,
    ])
  func masked(arguments: String) throws {
    let task = RedactedTask(try JSONValue.parse(#"{"task":"flow","id":"kept","args":{\#(arguments)}}"#))
    #expect(!task.document.text.contains("s3cret") && task.document["id"]?.string == "kept")
    let result = try JSONValue.parse(#"{"error":{"message":"s3cret is wrong"},"value":["kept s3cret"]}"#)
    #expect(task.redactor.document(result).text == #"{"error":{"message":"… is wrong"},"value":["kept …"]}"#)
  }

  @Test("an echoed credential is masked even if it is percent-encoded or truncated")
  func alteredEcho() throws {
    let task = RedactedTask(try JSONValue.parse(#"{"task":"mine","args":{"password":"^weird^pass"}}"#))
    #expect(task.redactor.text("a %5Eweird%5Epass b ^weir…") == "a … b ……")
  }

  @Test("a task without credentials is shown unchanged")
  func unchanged() throws {
    let task =
      #"{"task":"http","key":"a","args":{"url":"http://a/?keyword=x&author=y","headers":{"Accept":"*/*"},"#
      + #""json":{"max_tokens":4096,"passenger":"ann"}}}"#
    #expect(RedactedTask(try JSONValue.parse(task)).document.text == task)
  }

  @Test("credentials that a server issues are masked by their names")
  func issued() throws {
    let result = #"{"value":{"set-cookie":["s3cret"],"body":"{\"access_token\":\"s3cret\"}","key":"kept"}}"#
    let parsed = try JSONValue.parse(result)
    #expect(Redactor().document(parsed).text == result.replacing("s3cret", with: "…"))
    #expect(Redactor().document(parsed, keepsValue: true).text == result)
  }
}

@Suite struct PythonRedactionTests {
  @Test("a Python call hides its pickles, and the positional arguments that are named like credentials")
  func call() throws {
    let arguments =
      #"{"pickle":"gASV","parameters":["user","password","session"],"#
      + #""args":["bob","hunter22",[{"$python":"pickle","value":"gASV"}]],"kwargs":{"token":"abcdef"}}"#
    let task = RedactedTask(try JSONValue.parse(#"{"task":"python.call","args":\#(arguments)}"#))
    #expect(task.document["args"]?["args"]?.text == #"["bob","…",["…"]]"#)
    #expect(!["gASV", "abcdef"].contains { task.document.text.contains($0) })
    let result = try JSONValue.parse(#"{"error":{"traceback":"login(hunter22)"},"worker":{"output":"hunter22"}}"#)
    #expect(!task.redactor.document(result).text.contains("hunter22"))
  }
}
