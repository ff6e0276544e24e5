internal import HTTP
internal import JSON
internal import Net

/// What a request carries, from the arguments that say it: `body`, `body_base64`, `json`, `form`, or `files`, which a
/// `form` may go with.
struct RequestContent {
  static let names: [HTTPArguments.Name] = [.body, .bodyBase64, .json, .form, .files]

  static func exclude(_ first: HTTPArguments.Name, _ second: HTTPArguments.Name) -> Bool {
    first != second && !(first == .form && second == .files) && !(first == .files && second == .form)
  }

  private var given: [HTTPArguments.Name] = []
  private var bytes: [UInt8] = []
  private var mediaType: String?
  private var fields: [(name: String, value: String)] = []
  private var files: [UploadedFile] = []

  mutating func take(_ name: HTTPArguments.Name, _ argument: Argument) throws(TaskFailure) {
    if let other = given.first(where: { Self.exclude($0, name) }) {
      throw argument.refused("cannot be combined with /\(other.rawValue)")
    }
    given.append(name)
    switch name {
    case .body: bytes = Array(try argument.string().utf8)
    case .bodyBase64: bytes = try Base64Text.bytes(argument)
    case .json: (bytes, mediaType) = (Array(argument.value.bytes), "application/json")
    case .form: fields = try FormBody.pairs(argument)
    case .files: for file in try argument.elements() { files.append(try UploadedFile(file)) }
    default: preconditionFailure("/\(name.rawValue) is nothing that a request carries")
    }
  }

  /// A media type that the headers name wins.
  func write(into request: inout HTTPClientRequest) throws(TaskFailure) {
    guard !given.isEmpty else { return }
    if given.contains(.files) { return try MultipartForm.write(fields, files, into: &request) }
    let isForm = given == [.form]
    request.body = .bytes(isForm ? FormBody.bytes(fields) : bytes)
    guard let type = isForm ? "application/x-www-form-urlencoded" : mediaType else { return }
    if !request.headers.contains("content-type") { request.headers.add("content-type", type) }
  }
}
