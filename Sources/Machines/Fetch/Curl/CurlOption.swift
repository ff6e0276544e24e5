/// One option of curl, by its long name. An operand is the option `url`.
package struct CurlOption {
  private static let shortOptions: [Unicode.Scalar: String] = [
    "A": "user-agent", "b": "cookie", "d": "data", "e": "referer", "F": "form", "f": "fail", "G": "get", "g": "globoff",
    "H": "header", "I": "head", "i": "include", "k": "insecure", "L": "location", "m": "max-time", "N": "no-buffer",
    "O": "remote-name", "o": "output", "r": "range", "S": "show-error", "s": "silent", "T": "upload-file", "u": "user",
    "v": "verbose", "X": "request", "x": "proxy",
  ]
  private static let withValue: Set = [
    "cookie", "data", "data-ascii", "data-binary", "data-raw", "data-urlencode", "form", "form-string", "header",
    "json", "max-redirs", "max-time", "oauth2-bearer", "proxy", "range", "referer", "request", "upload-file", "url",
    "user", "user-agent",
  ]
  private static let toggles: Set = [
    "digest", "get", "globoff", "head", "http1.1", "http2", "http2-prior-knowledge", "insecure",
  ]
  /// Options that only affect curl's terminal output, or that request behavior that every task has anyway.
  private static let ignored: Set = [
    "basic", "compressed", "fail", "fail-with-body", "include", "location", "no-buffer", "no-progress-meter",
    "show-error", "silent", "verbose",
  ]
  private static let replacements = [
    "output": "--save PATH", "remote-name": "--save DIR/", "retry": "--attempts N", "connect-timeout": "--timeout",
  ]

  let name: String
  let value: [UInt8]

  package init(_ name: String, _ value: some Sequence<UInt8>) {
    self.name = name
    self.value = Array(value)
  }

  package static func parse(command: [UInt8]) throws(CurlError) -> [CurlOption] {
    var words = try BashWords.split(command)[...]
    guard let program = words.popFirst(), ["curl", "curl.exe"].contains(String(decoding: program, as: UTF8.self)) else {
      throw CurlError("must be a command that begins with curl, or @FILE")
    }
    var options: [CurlOption] = []
    while let word = words.popFirst() {
      if word.starts(with: "--".utf8) {
        var attached = word[word.endIndex...]
        options += try read(String(decoding: word[2...], as: UTF8.self), &attached, &words)
      } else if word.starts(with: "-".utf8) {
        var remaining = word[1...]
        while let letter = remaining.popFirst().map({ Unicode.Scalar($0) }) {
          guard let name = shortOptions[letter] else {
            throw CurlError("curl's -\(letter) is not supported; remove it")
          }
          options += try read(name, &remaining, &words)
        }
      } else {
        options.append(CurlOption("url", word))
      }
    }
    return options
  }

  /// - Parameter attached: the rest of the word, as in `-XPOST`.
  private static func read(_ name: String, _ attached: inout ArraySlice<UInt8>, _ words: inout ArraySlice<[UInt8]>)
    throws(CurlError) -> [CurlOption]
  {
    if ignored.contains(name) { return [] }
    if toggles.contains(name) { return [CurlOption(name, [])] }
    guard withValue.contains(name) else {
      let shown = name.prefix { $0 != "=" }
      guard shown == name else { throw CurlError("curl's --\(shown) takes its value after a space") }
      let advice = replacements[name].map { ", and pass \($0) to ignareo" } ?? ""
      throw CurlError("curl's --\(name) is not supported; remove it\(advice)")
    }
    guard let value = attached.isEmpty ? words.popFirst()?[...] : exchange(&attached, with: []) else {
      throw CurlError("curl's --\(name) needs a value")
    }
    return [CurlOption(name, value)]
  }

  func text() throws(CurlError) -> String {
    guard let text = String(validating: value, as: UTF8.self) else { throw CurlError("--\(name) is not valid UTF-8") }
    return text
  }
}
