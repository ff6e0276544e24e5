import Digests
import HTTP
import JSON

/// The request body that curl's `--data` options and `--json` produce. It may contain `{{placeholders}}`, which are
/// later filled with cells (values from a row of the input file), encoded for the body's format.
struct CurlData {
  static let formType = "application/x-www-form-urlencoded"

  private var bytes: [UInt8] = []
  private var file: JSONValue?
  private let type: String

  /// - Parameter type: the body's `Content-Type`.
  init(_ options: [CurlOption], type: String = formType, _ files: inout CurlFiles) throws(CurlError) {
    self.type = type.lowercased()
    for option in options {
      if !bytes.isEmpty, option.name != "json" { bytes += "&".utf8 }
      if option.name == "data-urlencode" {
        bytes += try Self.urlEncoded(OptionText(option.text()), files).utf8
      } else if option.name != "data-raw", option.value.starts(with: "@".utf8),
        let path = OptionText(try option.text()).after("@")
      {
        // curl's other data options strip line breaks from a file. A file that is the whole body is streamed if it
        // needs no stripping, or if its path depends on the row.
        let isExact = option.name == "data-binary" || option.name == "json"
        if options.count == 1, isExact || path.hasPlaceholders {
          file = try files.upload(path, isBody: true, type: type)
        } else {
          bytes += try Self.contents(of: path, files).filter { isExact || $0 != 0x0a && $0 != 0x0d }
        }
      } else {
        bytes += option.value
      }
    }
  }

  /// The argument of the `http` task that carries this body.
  func argument() throws(CurlError) -> (name: String, value: JSONValue) {
    if let file { return ("body_file", file) }
    if type.hasPrefix("multipart/"), hasEmptyFilePart {
      throw CurlError("the browser left a file's content out of the copied body; replace the body with -F 'NAME=@FILE'")
    }
    let text = OptionText(String(decoding: bytes, as: UTF8.self))
    guard String(validating: bytes, as: UTF8.self) != nil else {
      guard !text.hasPlaceholders else { throw CurlError("a body with placeholders must be valid UTF-8") }
      return ("body_base64", .string(Base64.encode(bytes)))
    }
    guard text.hasPlaceholders else { return ("body", .string(text.text)) }
    if (text.trimmed.after("{") ?? text.trimmed.after("[") ?? text.trimmed.after("\"")) != nil {
      if let json = Self.json(text) { return ("json", json) }
      guard !type.contains("json"), !type.hasPrefix(Self.formType) else {
        throw CurlError(
          "the body must be one JSON value, with placeholders only in values, so that cells can be escaped")
      }
    }
    let isForm = type.hasPrefix(Self.formType) && text.trimmed.after("<") == nil
    return ("body", .string(isForm ? Self.form(text) : text.text))
  }

  /// Returns the data as a query string, for `--get`.
  func query() throws(CurlError) -> String {
    guard file == nil, let text = String(validating: bytes, as: UTF8.self) else {
      throw CurlError("--get cannot put a file or binary data into the URL")
    }
    return Self.form(OptionText(text))
  }

  /// Whether a multipart body has a part with a file name but no content.
  private var hasEmptyFilePart: Bool {
    bytes.split(separator: Array("\r\n--".utf8)).contains { part in
      let end = part.firstMatch(of: Array("\r\n\r\n".utf8)).map { $0 + 4 } ?? part.endIndex
      return end == part.endIndex && part.contains("; filename=\"".utf8) && !part.contains("; filename=\"\"".utf8)
    }
  }

  private static func contents(of path: OptionText, _ files: CurlFiles) throws(CurlError) -> [UInt8] {
    guard !path.hasPlaceholders else {
      throw CurlError("a file that a cell names must be the whole body; to send fields with it, use -F")
    }
    return try files.contents(path.literalPrefix)
  }

  /// Adds URL encoding to the placeholders in `name=value` pairs. A placeholder outside a pair holds whole pairs, which
  /// are already encoded.
  private static func form(_ text: OptionText) -> String {
    text.tokens.split(separator: .scalar("&"), omittingEmptySubsequences: false).map { pair in
      pair.contains(.scalar("="))
        ? pair.map { $0.applying("url", unless: "raw") }.joined() : OptionText(tokens: pair).text
    }.joined(separator: "&")
  }

  /// Parses the text as a JSON template, in which a placeholder outside a string becomes a typed value. Returns nil if
  /// the result is invalid, or has a placeholder in a key.
  private static func json(_ text: OptionText) -> JSONValue? {
    var json = ""
    var isInString = false
    var isEscaped = false
    var stringHasPlaceholder = false
    for token in text.tokens {
      guard case .scalar(let scalar) = token else {
        let placeholder = isInString ? token.text : token.applying("json", unless: "number", "null")
        let quoted = JSONValue.string(placeholder).bytes
        json += String(decoding: isInString ? quoted.dropFirst().dropLast() : quoted, as: UTF8.self)
        stringHasPlaceholder = true
        continue
      }
      // A colon after a string means that the string was a key.
      if !isInString, scalar == ":", stringHasPlaceholder { return nil }
      if !isInString, scalar > " " { stringHasPlaceholder = false }
      if scalar == "\"", !isEscaped { isInString.toggle() }
      isEscaped = scalar == "\\" && !isEscaped
      if isInString || scalar > " " { json.unicodeScalars.append(scalar) } else { json += " " }
    }
    return try? JSONValue.parse(json)
  }

  /// Implements `--data-urlencode`, whose value is `content`, `name=content` or `name@file`.
  private static func urlEncoded(_ text: OptionText, _ files: CurlFiles) throws(CurlError) -> String {
    var (name, content) = text.cut(at: "=") ?? (OptionText(""), text)
    if text.cut(at: "=") == nil, let (before, path) = text.cut(at: "@") {
      name = before
      content = OptionText(try CurlOption("data-urlencode", contents(of: path, files)).text())
    }
    let encoded = content.tokens.map { token -> String in
      if token.isPlaceholder { return token.applying("url", unless: "raw") }
      return token == .scalar(" ") ? "+" : PercentEncoding.encoded(token == .braces ? "{{" : token.text)
    }
    return (name.tokens.isEmpty ? "" : name.text + "=") + encoded.joined()
  }
}
