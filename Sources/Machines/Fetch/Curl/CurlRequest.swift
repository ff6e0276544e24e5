import HTTP
package import JSON

/// Translates curl options into a partial `http` task with placeholders.
package struct CurlRequest {
  /// These conditional headers describe the browser's cache, and would make the requests for other input rows succeed
  /// with an empty 304.
  private static let validators = ["if-none-match", "if-modified-since"]

  /// The arguments that the options state, without the headers.
  package private(set) var arguments = JSONValue.object { _ in }
  /// A name without values suppresses an implied header.
  package private(set) var headers: [(name: String, values: [String])] = []
  private var impliedMethod: String?
  private var impliedHeaders: [(name: String, values: [String])] = []
  private var timeout: Double?
  private let options: [CurlOption]

  /// - Parameter contentType: a content type that is set outside the curl options, and overrides theirs.
  package init(_ options: [CurlOption], contentType: String?, files: inout CurlFiles) throws(CurlError) {
    self.options = options
    try readURL()
    for option in all("header") { try add(header: option.text()) }
    try readSettings()
    try readCredentials()
    try readBody(type: contentType ?? self["content-type"]?.last, &files)
  }

  /// The arguments that follow from the body, for a task that does not set them; nil if there are none.
  package var implied: JSONValue? {
    guard let impliedMethod else { return nil }
    return .object {
      $0.member("method", impliedMethod)
      $0.member("headers", ifPresent: Self.object(impliedHeaders))
    }
  }

  package var task: JSONValue {
    let method = arguments["method"]?.string ?? impliedMethod
    let own = headers.filter { method ?? "GET" != "GET" || !Self.validators.contains($0.name.lowercased()) }
    let fields = Self.object(own + impliedHeaders.filter { self[$0.name] == nil })
    return .object {
      $0.member("task", "http")
      $0.member("timeout_s", ifPresent: timeout)
      $0.member("args", arguments.setting("method", to: method.map(JSONValue.string)).setting("headers", to: fields))
    }
  }

  /// The argument `headers`; nil if it would be empty.
  package static func object(_ headers: [(name: String, values: [String])]) -> JSONValue? {
    guard !headers.isEmpty else { return nil }
    return .object { object in
      for (name, values) in headers {
        if values.count == 1 { object.member(name, values[0]) } else { object.member(name, values) }
      }
    }
  }

  package subscript(header: String) -> [String]? { index(of: header).map { headers[$0].values } }

  private func index(of header: String) -> Int? { headers.firstIndex { $0.name.lowercased() == header.lowercased() } }
  private func all(_ names: String...) -> [CurlOption] { options.filter { names.contains($0.name) } }
  private func has(_ name: String) -> Bool { !all(name).isEmpty }
  private func last(_ name: String) throws(CurlError) -> String? { try all(name).last?.text() }
  private mutating func set(_ name: String, _ value: JSONValue) { arguments = arguments.setting(name, to: value) }

  private mutating func readURL() throws(CurlError) {
    guard all("url").count < 2 else {
      throw CurlError("has several URLs or commands; keep one, and quote values that contain spaces")
    }
    guard var url = try last("url") else { return }
    if !has("globoff") {
      // Chrome escapes these against curl's globbing.
      url = url.split(separator: "\\{\\{", omittingEmptySubsequences: false).map { part in
        ["[", "]", "{", "}"].reduce(String(part)) { $0.replacing("\\" + $1, with: $1) }
      }.joined(separator: "\\{{")
    }
    set("url", .string(url.prefix { $0 != "?" }.contains("://") || url.hasPrefix("{{") ? url : "http://" + url))
  }

  /// As in curl, `Name;` sends an empty header, and `Name:` suppresses the header.
  private mutating func add(header text: String) throws(CurlError) {
    guard !text.hasPrefix(":") else { return }
    let name = String(text.prefix { $0 != ":" && $0 != ";" })
    let rest = text.dropFirst(name.count)
    guard HTTPHeaders.isValidName(name), rest == ";" || rest.first == ":" else {
      throw CurlError("-H must have the form 'Name: value'")
    }
    let value = String(rest.dropFirst().drop { $0 == " " })
    let host = arguments["url"]?.string?.split(separator: "/").dropFirst().first
    guard HTTPFields.role(of: name, value) == .sent, name.lowercased() != "host" || value[...] != host else { return }
    let values = value.isEmpty && rest != ";" ? [] : [value]
    if let index = index(of: name) { headers[index].values += values } else { headers.append((name, values)) }
  }

  private mutating func readSettings() throws(CurlError) {
    if let method = try last("request") ?? (has("head") ? "HEAD" : nil) { set("method", .string(method)) }
    if let proxy = try last("proxy") { set("proxy", .string(proxy)) }
    if has("insecure") { set("verify_tls", .bool(false)) }
    if has("http1.1") { set("http_version", .string("1.1")) }
    if has("http2-prior-knowledge") || has("http2") && arguments["url"]?.string?.hasPrefix("https:") == true {
      set("http_version", .string("2"))
    }
    if let text = try last("max-redirs") {
      guard let count = Int(text) else { throw CurlError("--max-redirs must be an integer") }
      set("max_redirects", .int(count < 0 ? 100 : count))
    }
    if let text = try last("max-time") {
      guard let seconds = Double(text), seconds.isFinite else { throw CurlError("--max-time must be a number") }
      timeout = seconds > 0 ? seconds : nil
    }
    for (name, prefix) in [("User-Agent", ""), ("Referer", ""), ("Range", "bytes=")] where self[name] == nil {
      if let value = try last(name.lowercased()) { try add(header: "\(name): \(prefix)\(value)") }
    }
  }

  private mutating func readCredentials() throws(CurlError) {
    let cookies = try all("cookie").map { option throws(CurlError) in try option.text() }.filter { !$0.isEmpty }
    guard cookies.allSatisfy({ $0.contains("=") || OptionText($0).hasPlaceholders }) else {
      throw CurlError("-b takes cookies such as 'session=42; lang=de', and not the name of a file")
    }
    if !cookies.isEmpty { try add(header: "Cookie: " + cookies.joined(separator: "; ")) }
    guard self["authorization"] == nil else { return }
    if let token = try last("oauth2-bearer") { return set("auth", .object { $0.member("bearer", token) }) }
    guard let text = try last("user") else { return }
    guard let (user, password) = OptionText(text).cut(at: ":") else {
      throw CurlError("-u must have the form USER:PASSWORD; the password may be empty, or {{$secret.NAME}}")
    }
    set("auth", .object { $0.member(has("digest") ? "digest" : "basic", [user.text, password.text]) })
  }

  private mutating func readBody(type: String?, _ files: inout CurlFiles) throws(CurlError) {
    let data = all("data", "data-ascii", "data-binary", "data-raw", "data-urlencode", "json")
    let form = all("form", "form-string")
    guard [data, form].count(where: { !$0.isEmpty }) + all("upload-file").count < 2 else {
      throw CurlError("a request has one body: use -d, -F, or one -T")
    }
    if let path = try last("upload-file") {
      set("body_file", try files.upload(OptionText(path)).setting("append_name", to: .bool(true)))
      impliedMethod = "PUT"
    } else if !form.isEmpty {
      for (name, value) in try CurlForm(form, &files).arguments { set(name, value) }
      impliedMethod = "POST"
    } else if !data.isEmpty, has("get") {
      guard let url = arguments["url"]?.string?.prefix(while: { $0 != "#" }) else {
        throw CurlError("--get needs a URL")
      }
      set("url", .string("\(url)\(url.contains("?") ? "&" : "?")\(try CurlData(data, &files).query())"))
    } else if !data.isEmpty {
      let implied = has("json") ? "application/json" : CurlData.formType
      let (name, value) = try CurlData(data, type: type ?? implied, &files).argument()
      set(name, value)
      impliedMethod = "POST"
      impliedHeaders = (has("json") ? ["Content-Type", "Accept"] : ["Content-Type"]).map { ($0, [implied]) }
    }
  }
}
