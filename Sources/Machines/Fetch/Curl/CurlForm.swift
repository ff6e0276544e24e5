import JSON

/// Translates curl's `--form` options into the `form` and `files` arguments of an `http` task.
struct CurlForm {
  private static let attributes = ["type", "filename", "headers", "encoder"]

  private var fields: [(name: String, value: String)] = []
  private var parts: [JSONValue] = []

  init(_ options: [CurlOption], _ files: inout CurlFiles) throws(CurlError) {
    for option in options {
      guard let (name, value) = OptionText(try option.text()).cut(at: "=") else {
        throw CurlError("-F must have the form NAME=VALUE or NAME=@FILE")
      }
      if option.name == "form-string" {
        add(name, text: value.text, [:])
      } else if let fileSpec = value.after("@") ?? value.after("<") {
        // In curl, `@FILE` uploads a file, and `<FILE` sends its content as a plain field.
        var (path, attributes) = try Self.split(fileSpec)
        if value.after("<") != nil {
          attributes["filename"] = ""
          attributes["type"] = attributes["type"] ?? ""
        }
        let isData = value.after("<") != nil || attributes["type"]?.contains("json") == true
        let file = try files.upload(path, isBody: isData, type: attributes["type"])
        parts.append(Self.part(name, attributes).setting("file", to: file))
      } else {
        let (text, attributes) = try Self.split(value)
        add(name, text: text.text, attributes)
      }
    }
  }

  var arguments: [(name: String, value: JSONValue)] {
    [
      ("form", .object { for (name, value) in fields { $0.member(name, value) } }),
      ("files", .writing { $0.array { for part in parts { $0.value(part) } } }),
    ]
  }

  /// Adds a text field. The `form` argument is sent before `files`, so a field that follows a part must become a part
  /// too, to keep the order. So must a field with attributes, or with a repeated or variable name.
  private mutating func add(_ name: OptionText, text: String, _ attributes: [String: String]) {
    let key = name.text
    if parts.isEmpty, attributes.isEmpty, !name.hasPlaceholders, !fields.contains(where: { $0.name == key }) {
      return fields.append((key, text))
    }
    let defaults = ["filename": "", "type": attributes["filename"].flatMap(UploadedFile.type) ?? ""]
    parts.append(Self.part(name, defaults.merging(attributes) { $1 }).setting("text", to: .string(text)))
  }

  private static func part(_ name: OptionText, _ attributes: [String: String]) -> JSONValue {
    .object {
      $0.member("name", name.text)
      $0.member("filename", ifPresent: attributes["filename"])
      $0.member("type", ifPresent: attributes["type"])
    }
  }

  /// Splits text of the form `value;type=…;filename=…` into the value and its attributes.
  private static func split(_ text: OptionText) throws(CurlError) -> (OptionText, [String: String]) {
    var remaining = text.trimmed.tokens
    let value = word(&remaining)
    var attributes: [String: String] = [:]
    while let (name, after) = attribute(at: remaining) {
      guard name == "type" || name == "filename" else { throw CurlError("-F does not support ;\(name)=; remove it") }
      remaining = after.tokens
      attributes[name] = word(&remaining).text
    }
    return (value, attributes)
  }

  private static func attribute(at tokens: ArraySlice<OptionText.Token>) -> (String, OptionText)? {
    guard let text = OptionText(tokens: tokens).after(";")?.trimmed else { return nil }
    return attributes.lazy.compactMap { name in text.after(name + "=").map { (name, $0) } }.first
  }

  /// Consumes the text up to the next attribute, and returns it without surrounding double quotes.
  private static func word(_ remaining: inout ArraySlice<OptionText.Token>) -> OptionText {
    let quote = OptionText.Token.scalar("\"")
    let backslash = OptionText.Token.scalar("\\")
    var inside = [OptionText.Token]()
    var tail = remaining.first == quote ? remaining.dropFirst() : []
    while let token = tail.popFirst() {
      if token == quote {
        guard tail.isEmpty || attribute(at: tail) != nil else { break }
        remaining = tail
        return OptionText(tokens: inside[...])
      }
      inside.append(token == backslash && (tail.first == quote || tail.first == backslash) ? tail.removeFirst() : token)
    }
    let end = remaining.indices.first { attribute(at: remaining[$0...]) != nil } ?? remaining.endIndex
    defer { remaining = remaining[end...] }
    return OptionText(tokens: remaining[..<end])
  }
}
