import Fetch
import JSON

/// Fuzzes the conversion of curl commands to tasks. Quoting must preserve a command's words, and the resulting task
/// must upload a file only if the command names one.
func fuzzCurlCommands(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let command = input(start, count)
  guard let words = try? BashWords.split(command) else { return 0 }
  let quoted = words.map { word in "$'\(word.map { "\\x" + String($0, radix: 16) }.joined())' " }.joined()
  require((try? BashWords.split(Array(quoted.utf8))) == words, "quoting changes a command")
  var files = CurlFiles(store: "files") { _ in command }
  guard let request = try? CurlRequest(CurlOption.parse(command: command), contentType: nil, files: &files) else {
    return 0
  }
  let compiler = FetchCompiler(urls: URLRules(target: { URLTarget(url: $0, host: "h:80") }, proxy: { $0 }))
  guard let plan = try? compiler.plan(request.task["args"] ?? .null) else { return 0 }
  require((plan.request.fileBody?.identity == nil) == files.paths.isEmpty, "the command and its task name other files")
  return 0
}
