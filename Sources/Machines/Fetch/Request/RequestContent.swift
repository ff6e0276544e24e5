import HTTP
import JSON
import Messages

/// Builds a request's body from the task argument that specifies it: `body`, `body_base64`, `body_file`, `json`, `form`
/// or `files`. Only `form` and `files` can be combined.
struct RequestContent {
  static let names: [FetchArgument] = [.body, .bodyBase64, .bodyFile, .json, .form, .files]

  static func areMutuallyExclusive(_ first: FetchArgument, _ second: FetchArgument) -> Bool {
    first != second && !(first == .form && second == .files) && !(first == .files && second == .form)
  }

  private var given: [FetchArgument] = []
  private var bytes: [UInt8] = []
  private var mediaType: String?
  private var fields: [(name: String, value: String)] = []
  private var files: [UploadedFile] = []
  private var fileBody: FileBody?
  private var appendsName = false

  mutating func add(_ name: FetchArgument, _ argument: Argument) throws(ArgumentError) {
    if let other = given.first(where: { Self.areMutuallyExclusive($0, name) }) {
      throw argument.invalid("cannot be combined with /\(other.text)")
    }
    given.append(name)
    switch name {
    case .body: bytes = Array(try argument.string().utf8)
    case .bodyBase64: bytes = try Base64Text.bytes(argument)
    case .bodyFile:
      fileBody = .raw(try StoredFile(argument, others: ["append_name"]))
      appendsName = try argument.members().first { $0.name == "append_name" }?.argument.bool() ?? false
    case .json:
      bytes = Array(argument.value.bytes)
      mediaType = "application/json"
    case .form: fields = try FormBody.pairs(argument)
    case .files: for file in try argument.elements() { files.append(try UploadedFile(file)) }
    default: preconditionFailure("/\(name.text) is nothing that a request carries")
    }
  }

  /// Sets the request's body. A `Content-Type` that is already in the headers takes precedence.
  func write(into request: inout FetchRequest) throws(ArgumentError) {
    guard !given.isEmpty else { return }
    if given.contains(.files) { return try MultipartForm.write(fields, files, into: &request) }
    if case .raw(let file) = fileBody {
      if appendsName { request.target.appendToDirectory(file.name) }
      return request.fileBody = fileBody
    }
    let isForm = given == [.form]
    request.body = isForm ? FormBody.bytes(fields) : bytes
    guard let type = isForm ? "application/x-www-form-urlencoded" : mediaType else { return }
    if !request.headers.contains("content-type") { request.headers.add("content-type", type) }
  }
}
