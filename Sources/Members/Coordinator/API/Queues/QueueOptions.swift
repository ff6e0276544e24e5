import Batch
import Digests
import HTTP
import JSON
import Messages
import Net

/// The options of `PUT /queues/{name}`, from the query or the body: `hold`, and those of an open batch (one that
/// accepts more tasks after its submission). A queue is a chain of such batches (segments).
struct QueueOptions {
  /// Whether the queue retains results until a consumer acknowledges them.
  let holdsResults: Bool
  /// The settings with which the queue's segments are created.
  private(set) var configuration = SegmentFactory.Configuration()

  private static let fields = ["hold", "tasks"] + BatchOptions.names(inBodyOf: .queue)

  /// - Parameter body: may be empty.
  init(of name: String, _ exchange: HTTPExchange, body: [UInt8]) throws(Problem) {
    let query = RequestQuery(exchange)
    let value = try Self.parse(body, exchange)
    if let other = value.members?.first(where: { !Self.fields.contains($0.key.string) && !$0.value.isNull }) {
      throw Self.unsupported(other.key.string)
    }
    var options = try SubmissionHead(of: .queue, exchange).options
    options.isOpen = true
    let document = try SubmissionDocument(Array(value.setting("hold", to: nil).bytes), of: .queue, over: options)
    options = document.options
    guard document.tasks.isEmpty, options.isOpen, (options.name ?? name) == name else {
      throw .badRequest("A queue is open, starts without tasks, and has the name in its path; omit these fields.")
    }
    if let hold = value["hold"], !hold.isNull {
      guard let flag = hold.bool else { throw .badRequest("hold must be true or false.", pointer: "/hold") }
      holdsResults = flag
    } else {
      holdsResults = try query.flag("hold")
    }
    do { if let defaults = options.defaults { try QueueTaskRules.check(defaults: defaults) } } catch {
      throw .badRequest("\(error.detail).", pointer: "/defaults\(error.pointer)")
    }
    configuration.owner = exchange.caller?.name
    configuration.defaults = options.defaults.map { Array($0.source.bytes) }
    configuration.trace = exchange.request.headers[TraceParent.field].flatMap { TraceParent($0) }
    configuration.change.stopAfter = options.stopAfter
    configuration.secrets = options.secrets
  }

  /// A hash that is the same for equivalent options, however the request spelled them. Like the journal, it includes
  /// only the names of secrets, not their values.
  var digest: String {
    let json = JSONValue.object { object in
      object.member("hold", holdsResults)
      object.member("stop_after", configuration.change.stopAfter ?? 0)
      object.member("secrets", configuration.secrets.names.sorted())
      object.key("defaults")
      Self.writeSorted(configuration.defaults.map { JSONValue(trusted: $0[...]) } ?? .object { _ in }, into: &object)
    }
    return String(Digest.sha256(Array(json.bytes)).prefix(16))
  }

  private static func writeSorted(_ value: JSONValue, into writer: inout JSONWriter) {
    switch value.kind {
    case .object:
      writer.object { object in
        for (key, member) in (value.members ?? []).map({ ($0.key.string, $0.value) }).sorted(by: { $0.0 < $1.0 }) {
          object.key(key)
          writeSorted(member, into: &object)
        }
      }
    case .array: writer.array { array in value.forEachElement { writeSorted($0, into: &array) } }
    case .string: writer.string(value.string ?? "")
    case .number, .bool, .null: writer.value(value)
    }
  }

  private static func parse(_ body: [UInt8], _ exchange: HTTPExchange) throws(Problem) -> JSONValue {
    guard !body.isEmpty else { return .object { _ in } }
    try exchange.requireJSONBody()
    let value = try JSONValue(body: body)
    guard value.kind == .object else {
      throw .badRequest(
        "The options must be an object such as {\"hold\":true}, not \(value.kind.nameWithArticle).", pointer: "")
    }
    return value
  }

  private static func unsupported(_ field: String) -> Problem {
    let reason =
      QueueSettings.fields.contains(field)
      ? "Set \(field) with PATCH once the queue exists" : "A queue does not support \(field)"
    return .badRequest(
      "\(reason); its options are hold, defaults, secrets and stop_after.",
      pointer: JSONPointer(tokens: [field]).description)
  }
}
