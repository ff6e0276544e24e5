import JSON

/// The two forms in which a batch is sent to the coordinator.
package enum InputForm: Equatable {
  /// One JSON document, `{"tasks":[…],…}` or a bare array of tasks, which is sent whole.
  case document
  /// NDJSON with one task per line, which is streamed and has no size limit.
  case lines

  /// The size of the longest valid task plus its line break. That much of a file suffices to detect the form.
  package static let headBytes = 1 << 20 + 1
  /// The API's limit on a JSON body.
  static let maxDocumentBytes = 64 << 20

  /// Detects the form. An NDJSON extension means lines. Otherwise the first line decides: a complete object with `task`
  /// means lines, and anything else begins a document. So a `.json` file with one task per line works too.
  ///
  /// - Throws: if the file is blank.
  init(of file: String, head: [UInt8]) throws(JobError) {
    guard let start = Self.beginning(of: head) else {
      throw JobError("\(file) contains no tasks: write one task per line, or a JSON document with \"tasks\"")
    }
    let line = head[start...].prefix { $0 != UInt8(ascii: "\n") }
    let isLines = file.hasSuffix(".ndjson") || file.hasSuffix(".jsonl") || (try? JSONValue.parse(line))?["task"] != nil
    self = isLines ? .lines : .document
  }

  /// Whether `head`, the start of the file, suffices to detect the form: it has the first nonblank line, or enough of
  /// it.
  static func isDecided(by head: [UInt8]) -> Bool {
    head.count >= headBytes || beginning(of: head).map { head[$0...].contains(UInt8(ascii: "\n")) } == true
  }

  static func isEmpty(_ head: [UInt8]) -> Bool { beginning(of: head) == nil }

  /// Whether the head begins like JSON in UTF-8, which needs no conversion.
  static func isPlainJSON(_ head: [UInt8]) -> Bool {
    guard let start = beginning(of: head) else { return false }
    // A zero byte is the other half of a character in UTF-16.
    return (head[start] == UInt8(ascii: "{") || head[start] == UInt8(ascii: "["))
      && !head[start...].prefix(4).contains(0)
  }

  static func checkSize(of document: [UInt8], _ file: String) throws(JobError) {
    guard document.count > maxDocumentBytes else { return }
    throw JobError(
      "\(file) is a JSON document of more than \(maxDocumentBytes >> 20) MiB: "
        + "write one task per line (NDJSON), which has no file size limit")
  }

  /// The body of `POST /batches`: an array of tasks becomes a document, and `name` replaces the document's name.
  static func body(of file: String, document: [UInt8], name: String?) throws(JobError) -> [UInt8] {
    let value: JSONValue
    do throws(JSONError) {
      value = try JSONValue.parse(document)
    } catch {
      throw JobError("\(file) is not valid JSON: \(error.position(in: document)): \(error.message)")
    }
    var writer = JSONWriter()
    switch value.kind {
    case .array:
      writer.object {
        $0.member("name", ifPresent: name)
        $0.member("tasks", value)
      }
    case .object where value["task"] != nil && value["tasks"] == nil:
      // One task, over several lines.
      writer.object {
        $0.member("name", ifPresent: name)
        $0.array("tasks") { $0.value(value) }
      }
    case .object:
      guard let name else { return document }
      writer.object { writer in
        writer.member("name", name)
        value.forEachMember { key, member in
          if !(key == "name") { writer.member(key.string, member) }
        }
      }
    case .string, .number, .bool, .null:
      throw JobError("\(file) contains one \(value.kind.rawValue): write one task per line, or {\"tasks\":[…]}")
    }
    return writer.bytes
  }

  /// The offset after a byte order mark and whitespace; nil if nothing follows them.
  private static func beginning(of head: [UInt8]) -> Int? {
    let start = head.starts(with: [0xef, 0xbb, 0xbf]) ? 3 : 0
    return head[start...].firstIndex { !isBlank($0) }
  }

  private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0d).contains(byte) }
}
