import Batch
import Fetch
import JSON
import Messages

/// Splits a task into parts (named values, such as its URL or one header), and assigns each part a role. A job is a
/// resumable command that sends one task for each row of an input file, and a rerun compares these parts with the
/// stored ones. The `request` parts say what the task does, and must not change once it has run. The other parts say
/// how it runs, and may change.
///
/// Added tasks are child tasks that a result creates, such as a crawl's pages.
struct TaskParts {
  enum Role: Int, CaseIterable {
    /// `filters` are a crawl's URL filters, and `other` has all remaining settings.
    case request, credentials, timeout, attempts, proxy, filters, other
    /// Settings that error messages suggest as a fix, and that a rerun passes on to added tasks. Each is also in
    /// `other`.
    case remedies

    /// The roles that `JobSettings` compares.
    static let settings: [Role] = [.credentials, .timeout, .attempts, .proxy, .filters, .remedies]
  }

  typealias Visitor = (Role, _ name: ArraySlice<UInt8>, JSONValue) -> Void

  private static let maxCachedHeaders = 256
  private static let typeName = name("task")
  private static let timeoutName = name("timeout_s")
  private static let attemptsName = name("attempts")

  /// The job's destination for downloads, if it has one. It counts as part of each saved file's path.
  private let saveLocation: String?
  /// The lowercased names of the headers whose values come from a row's cells.
  private let cellHeaders: Set<String>
  /// Caches each header name's classification, which costs more than processing the remainder of a row.
  private var headers: [Digest: (name: ArraySlice<UInt8>, isCredential: Bool)] = [:]

  init(_ job: JobDescription) {
    saveLocation = job.saveLocation
    cellHeaders = job.cellHeaders
  }

  private static func name(_ text: String) -> ArraySlice<UInt8> { ArraySlice(text.utf8) }

  /// Returns a JSON object of the task's parts that have the given role.
  mutating func object(_ wanted: Role, of task: TaskOutline) -> JSONValue {
    .object { object in
      forEach(of: task) { if $0 == wanted { object.member(String(decoding: $1, as: UTF8.self), $2) } }
    }
  }

  /// Calls `visit` with the role, name and value of each part. A flow is a task with several steps.
  mutating func forEach(of task: TaskOutline, _ visit: Visitor) {
    if let timeout = task.timeout { visit(.timeout, Self.timeoutName, timeout) }
    if let attempts = task.attempts { visit(.attempts, Self.attemptsName, attempts) }
    if task.kind != .http { visit(.request, Self.typeName, task.type) }
    guard let args = task.args else { return }
    switch task.kind {
    case nil: visit(.request, Self.name("args"), args)
    case .http: forEach(ofRequest: args, task, visit)
    case .flow:
      args.forEachMember { key, value in
        if key == FlowOverrides.name { forEach(ofRequest: value, task, visit) } else { visit(.request, key.raw, value) }
      }
    }
  }

  /// Visits the parts of an HTTP task's arguments, or of a flow's overrides, which have the same format.
  private mutating func forEach(ofRequest args: JSONValue, _ task: TaskOutline, _ visit: Visitor) {
    args.forEachMember { key, value in
      guard let argument = FetchArgument(key) else { return visit(.request, key.raw, value) }
      switch argument {
      // Added tasks get their URLs from responses, so a new credential would not reach them.
      case .url where !task.mayAddTasks: visit(.request, key.raw, Self.withoutCredentials(url: value, visit))
      case .method:
        let method = value.string?.uppercased() ?? "GET"
        if method != "GET" { visit(.request, key.raw, .string(method)) }
      case .headers where value.kind == .object: forEach(ofHeaders: value, task, visit)
      case .query where value.kind == .object && !task.mayAddTasks:
        value.forEachMember {
          let isCredential = Sensitivity.isCredential(parameter: $0.string)
          visit(isCredential ? .credentials : .request, Self.name("query.\($0.string)"), $1)
        }
      case .save where value.kind == .object:
        visit(.request, key.raw, .string((saveLocation ?? "") + (value["path"]?.string ?? "")))
        if let sum = value["sha256"] { visit(.request, Self.name("sha256"), sum) }
        // If the run has its own save location, that identifies the destination, and the store's name does not matter.
        visit(saveLocation == nil ? .request : .other, Self.name("store"), value["store"] ?? .null)
      // `rows` is left out because it comes from `--rows`, which affects only the output.
      case .next where value.kind == .object:
        visit(.request, key.raw, value.setting("rows", to: nil).setting("total", to: nil))
        if let total = value["total"] { Self.remedy(Self.name(TaskAmendment.totalName), total, visit) }
      case .crawl:
        let crawl = CrawlFilters(args)
        visit(.request, key.raw, crawl?.definingOptions ?? value)
        if let crawl { visit(.filters, Self.name("context"), crawl.context) }
      default: Self.visitArgument(key.raw, value, as: argument.role, of: task, visit)
      }
    }
  }

  /// Visits an argument that needs no special handling, under the role that its `FetchArgument.Role` implies.
  private static func visitArgument(
    _ name: ArraySlice<UInt8>, _ value: JSONValue, as role: FetchArgument.Role, of task: TaskOutline, _ visit: Visitor
  ) {
    switch role {
    case .request: visit(.request, name, value)
    case .credential: credential(name, value, of: task, visit)
    case .proxy: visit(.proxy, name, value)
    case .remedy: remedy(name, value, visit)
    case .setting: visit(.other, name, value)
    }
  }

  private mutating func forEach(ofHeaders object: JSONValue, _ task: TaskOutline, _ visit: Visitor) {
    object.forEachMember { key, value in
      let header = headers[Digest(key.raw)] ?? classify(key)
      guard header.isCredential || Secrets.areUsed(in: value.bytes) else { return visit(.request, header.name, value) }
      Self.credential(header.name, value, of: task, visit)
    }
  }

  /// Returns a header's part name and whether the header is a credential, and caches both.
  private mutating func classify(_ key: JSONKey) -> (name: ArraySlice<UInt8>, isCredential: Bool) {
    let name = key.string.lowercased()
    let sensitivity = Sensitivity(header: key.string, variesByRow: cellHeaders.contains(name))
    let header = (Self.name("headers.\(name)"), sensitivity == .credential)
    if headers.count < Self.maxCachedHeaders { headers[Digest(key.raw)] = header }
    return header
  }

  private static func remedy(_ name: ArraySlice<UInt8>, _ value: JSONValue, _ visit: Visitor) {
    visit(.other, name, value)
    visit(.remedies, name, value)
  }

  /// Visits a credential. If the task adds tasks, the credential's presence is part of the request, so a rerun can
  /// replace it but not introduce it. An anonymous crawl has already queued action links, such as "delete", which must
  /// not be sent with credentials.
  private static func credential(_ name: ArraySlice<UInt8>, _ value: JSONValue, of task: TaskOutline, _ visit: Visitor)
  {
    visit(.credentials, name, value)
    if task.mayAddTasks { visit(.request, name, .bool(true)) }
  }

  /// Returns the URL without its user info and its credential parameters' values, and visits those as credentials.
  private static func withoutCredentials(url: JSONValue, _ visit: Visitor) -> JSONValue {
    guard mayHaveCredentials(url.bytes), let text = url.string else { return url }
    var base = text.prefix { $0 != "?" }
    var query = [Substring]()
    for pair in text[base.endIndex...].dropFirst().split(separator: "&", omittingEmptySubsequences: false) {
      let key = pair.prefix { $0 != "=" }
      let isCredential = Sensitivity.isCredential(parameter: key)
      if isCredential { visit(.credentials, name("query.\(key)"), .string(String(pair))) }
      query.append(isCredential ? key : pair)
    }
    let suffix = base.endIndex == text.endIndex ? "" : "?" + query.joined(separator: "&")
    if let authority = base.split(separator: "/").dropFirst().first, let end = authority.lastIndex(of: "@") {
      visit(.credentials, name("user"), .string(String(authority[..<end])))
      base.removeSubrange(authority.startIndex...end)
    }
    return .string(base + suffix)
  }

  /// Whether the URL may contain credentials. This fast filter looks for `@`, and for a parameter name that ends in
  /// "ey" or "en", as "key" and "token" do.
  private static func mayHaveCredentials(_ url: ArraySlice<UInt8>) -> Bool {
    url.withUnsafeBufferPointer { bytes in
      bytes.indices.dropFirst(2).contains { index in
        guard bytes[index] == UInt8(ascii: "=") else { return bytes[index] == UInt8(ascii: "@") }
        // Setting bit 0x20 lowercases an ASCII character.
        let last = bytes[index - 1] | 0x20
        return bytes[index - 2] | 0x20 == UInt8(ascii: "e") && (last == UInt8(ascii: "y") || last == UInt8(ascii: "n"))
      }
    }
  }
}
