import HTTP
package import JSON

/// Translates curl options into a partial `http` task. The task is a template, whose `{{placeholders}}` are later
/// filled from each row of an input file.
package struct CurlRequest {
  /// These conditional headers describe the browser's cache, and would make the requests for other input rows succeed
  /// with an empty 304.
  private static let conditionalHeaders = ["if-none-match", "if-modified-since"]

  /// The arguments that the options state, without the headers.
  package private(set) var arguments = JSONValue.object { _ in }
  /// The headers that the options state. A name without values suppresses the implied header of that name.
  package private(set) var headers: [(name: String, values: [String])] = []
  /// The method and the headers that curl derives from the body options, such as POST and a form's `Content-Type` for
  /// `-d`. Stated ones take precedence.
  private var impliedMethod: String?
  private var impliedHeaders: [(name: String, values: [String])] = []
  private var timeout: Double?
  private let options: [CurlOption]

  /// - Parameter contentType: a content type that is set outside the curl options, and overrides theirs.
  package init(_ options: [CurlOption], contentType: String?, files: inout CurlFiles) throws(CurlError) {
    self.options = options
    try readURL()
    for option in allOptions("header") { try add(header: option.text()) }
    try readSettings()
    try readCredentials()
    try readBody(type: contentType ?? self["content-type"]?.last, &files)
  }

  /// The implied `method` and `headers` as task arguments, to use as defaults; nil if the options have no body.
  package var implied: JSONValue? {
    guard let impliedMethod else { return nil }
    return .object {
      $0.member("method", impliedMethod)
      $0.member("headers", ifPresent: Self.headersArgument(impliedHeaders))
    }
  }

  /// The `http` task, with the stated and the implied arguments.
  package var task: JSONValue {
    let method = arguments["method"]?.string ?? impliedMethod
    let statedHeaders = headers.filter {
      method ?? "GET" != "GET" || !Self.conditionalHeaders.contains($0.name.lowercased())
    }
    let fields = Self.headersArgument(statedHeaders + impliedHeaders.filter { self[$0.name] == nil })
    return .object {
      $0.member("task", "http")
      $0.member("timeout_s", ifPresent: timeout)
      $0.member("args", arguments.setting("method", to: method.map(JSONValue.string)).setting("headers", to: fields))
    }
  }

  /// Returns the value of the `headers` argument; nil if it would be empty.
  package static func headersArgument(_ headers: [(name: String, values: [String])]) -> JSONValue? {
    guard !headers.isEmpty else { return nil }
    return .object { object in
      for (name, values) in headers {
        if values.count == 1 { object.member(name, values[0]) } else { object.member(name, values) }
      }
    }
  }

  package subscript(header: String) -> [String]? { index(of: header).map { headers[$0].values } }

  private func index(of header: String) -> Int? { headers.firstIndex { $0.name.lowercased() == header.lowercased() } }
  private func allOptions(_ names: String...) -> [CurlOption] { options.filter { names.contains($0.name) } }
  private func hasOption(_ name: String) -> Bool { !allOptions(name).isEmpty }
  private func lastValue(_ name: String) throws(CurlError) -> String? { try allOptions(name).last?.text() }
  private mutating func set(_ name: String, _ value: JSONValue) { arguments = arguments.setting(name, to: value) }

  private mutating func readURL() throws(CurlError) {
    guard allOptions("url").count < 2 else {
      throw CurlError("has several URLs or commands; keep one, and quote values that contain spaces")
    }
    guard var url = try lastValue("url") else { return }
    if !hasOption("globoff") {
      // Chrome escapes brackets and braces to disable curl's URL globbing. Unescape them, but turn `\{\{` into the
      // template escape `\{{`, so that it does not start a placeholder.
      url = url.split(separator: "\\{\\{", omittingEmptySubsequences: false).map { part in
        ["[", "]", "{", "}"].reduce(String(part)) { $0.replacing("\\" + $1, with: $1) }
      }.joined(separator: "\\{{")
    }
    // Like curl, default to `http://`. A leading placeholder may supply the scheme itself.
    set("url", .string(url.prefix { $0 != "?" }.contains("://") || url.hasPrefix("{{") ? url : "http://" + url))
  }

  /// As in curl, `Name;` sends an empty header, and `Name:` suppresses the header.
  private mutating func add(header text: String) throws(CurlError) {
    // Skip HTTP/2 pseudo-headers, such as `:authority`.
    guard !text.hasPrefix(":") else { return }
    let name = String(text.prefix { $0 != ":" && $0 != ";" })
    let afterName = text.dropFirst(name.count)
    guard HTTPHeaders.isValidName(name), afterName == ";" || afterName.first == ":" else {
      throw CurlError("-H must have the form 'Name: value'")
    }
    let value = String(afterName.dropFirst().drop { $0 == " " })
    let host = arguments["url"]?.string?.split(separator: "/").dropFirst().first
    // Drop the headers that the HTTP client sets itself, including a `Host` that only repeats the URL's.
    guard HTTPFields.role(of: name, value) == .sent, name.lowercased() != "host" || value[...] != host else { return }
    let values = value.isEmpty && afterName != ";" ? [] : [value]
    if let index = index(of: name) { headers[index].values += values } else { headers.append((name, values)) }
  }

  private mutating func readSettings() throws(CurlError) {
    if let method = try lastValue("request") ?? (hasOption("head") ? "HEAD" : nil) { set("method", .string(method)) }
    if let proxy = try lastValue("proxy") { set("proxy", .string(proxy)) }
    if hasOption("insecure") { set("verify_tls", .bool(false)) }
    if hasOption("http1.1") { set("http_version", .string("1.1")) }
    // For a plain `http:` URL, `--http2` only offers an upgrade, so it does not force the version.
    if hasOption("http2-prior-knowledge") || hasOption("http2") && arguments["url"]?.string?.hasPrefix("https:") == true
    {
      set("http_version", .string("2"))
    }
    if let text = try lastValue("max-redirs") {
      guard let count = Int(text) else { throw CurlError("--max-redirs must be an integer") }
      // In curl, a negative count means unlimited. A task allows at most 100.
      set("max_redirects", .int(count < 0 ? 100 : count))
    }
    if let text = try lastValue("max-time") {
      guard let seconds = Double(text), seconds.isFinite else { throw CurlError("--max-time must be a number") }
      timeout = seconds > 0 ? seconds : nil
    }
    for (name, prefix) in [("User-Agent", ""), ("Referer", ""), ("Range", "bytes=")] where self[name] == nil {
      if let value = try lastValue(name.lowercased()) { try add(header: "\(name): \(prefix)\(value)") }
    }
  }

  private mutating func readCredentials() throws(CurlError) {
    let cookies = try allOptions("cookie").map { option throws(CurlError) in try option.text() }.filter { !$0.isEmpty }
    guard cookies.allSatisfy({ $0.contains("=") || OptionText($0).hasPlaceholders }) else {
      throw CurlError("-b takes cookies such as 'session=42; lang=de', and not the name of a file")
    }
    if !cookies.isEmpty { try add(header: "Cookie: " + cookies.joined(separator: "; ")) }
    // An explicit `Authorization` header overrides `--oauth2-bearer` and `--user`.
    guard self["authorization"] == nil else { return }
    if let token = try lastValue("oauth2-bearer") { return set("auth", .object { $0.member("bearer", token) }) }
    guard let text = try lastValue("user") else { return }
    guard let (user, password) = OptionText(text).cut(at: ":") else {
      throw CurlError("-u must have the form USER:PASSWORD; the password may be empty, or {{$secret.NAME}}")
    }
    set("auth", .object { $0.member(hasOption("digest") ? "digest" : "basic", [user.text, password.text]) })
  }

  private mutating func readBody(type: String?, _ files: inout CurlFiles) throws(CurlError) {
    let data = allOptions("data", "data-ascii", "data-binary", "data-raw", "data-urlencode", "json")
    let form = allOptions("form", "form-string")
    guard [data, form].count(where: { !$0.isEmpty }) + allOptions("upload-file").count < 2 else {
      throw CurlError("a request has one body: use -d, -F, or one -T")
    }
    if let path = try lastValue("upload-file") {
      // As in curl, the file's name is appended to a URL that ends in a slash.
      set("body_file", try files.upload(OptionText(path)).setting("append_name", to: .bool(true)))
      impliedMethod = "PUT"
    } else if !form.isEmpty {
      for (name, value) in try CurlForm(form, &files).arguments { set(name, value) }
      impliedMethod = "POST"
    } else if !data.isEmpty, hasOption("get") {
      guard let url = arguments["url"]?.string?.prefix(while: { $0 != "#" }) else {
        throw CurlError("--get needs a URL")
      }
      set("url", .string("\(url)\(url.contains("?") ? "&" : "?")\(try CurlData(data, &files).query())"))
    } else if !data.isEmpty {
      let implied = hasOption("json") ? "application/json" : CurlData.formType
      let (name, value) = try CurlData(data, type: type ?? implied, &files).argument()
      set(name, value)
      impliedMethod = "POST"
      impliedHeaders = (hasOption("json") ? ["Content-Type", "Accept"] : ["Content-Type"]).map { ($0, [implied]) }
    }
  }
}
