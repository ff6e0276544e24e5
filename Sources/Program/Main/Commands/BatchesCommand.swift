import Clockwork
import Flags
import HTTP
import JSON
import Loop

/// `ignareo batches`, which lists batches.
extension Command {
  static let batches = Command(
    "batches", "", "lists recent and running batches, newest first",
    examples: ["ignareo batches"],
    flags: ClusterClient.flags + [
      Flag("after", .value("ID"), "list the batches after this one, the last of the previous page", env: .read),
      BatchesCommand.unread,
    ]
  ) { flags in
    try flags.expectOperands(atMost: 0)
    let isUnreadOnly = try flags[BatchesCommand.unread]
    return try ClusterClient.run(flags) { client in
      let after = flags.text("after").map { "after=\(PercentEncoding.encoded($0))" }
      let query = [after, isUnreadOnly ? "unread=true" : nil].compactMap(\.self).joined(separator: "&")
      let response = try await client.fetchJSON("/batches" + (query.isEmpty ? "" : "?\(query)"))
      if client.wantsJSON {
        Terminal.write(response.line)
        return .success
      }
      var pages = [response]
      var next = response["next"]?.string
      // Beyond the first page, fetch only running batches, because users often look for a batch that has been running
      // for days.
      while let cursor = next, pages.count < 20, !isUnreadOnly {
        let older = try await client.fetchJSON("/batches?state=running&limit=1000&after=\(cursor)")
        pages.append(older)
        next = older["next"]?.string
      }
      Terminal.write(BatchesCommand.table(pages, width: Terminal.outputColumns))
      if let last = response["next"]?.string {
        Terminal.say(
          "older finished batches, if any: ignareo batches \(isUnreadOnly ? "--unread " : "")--after \(last)")
      }
      return .success
    }
  }
}

enum BatchesCommand {
  static let unread = Flag("unread", .boolean, "list only finished batches that were not read", env: .ignored)

  /// Formats pages of `GET /batches` responses as one table. If the table is too wide, `.truncate` columns are
  /// truncated and `.drop` columns are dropped, highest number first.
  ///
  /// - Parameter width: the available width, in terminal columns.
  static func table(_ pages: [JSONValue], width: Int = .max) -> String {
    let batches = pages.flatMap { $0["batches"]?.elements ?? [] }.compactMap(BatchStatus.init)
    let hasOwners = batches.contains { $0.owner != nil }
    var table = Table(
      [
        .left("ID"), .left("NAME", .truncate), .left("STATE"), .right("TOTAL"), .right("OK", .drop(3)),
        .right("NOT OK"),
        .right("LEFT", .drop(2)), .right("AGE"), .left("CREATED", .drop(4)),
      ] + (hasOwners ? [.left("OWNER", .drop(1))] : []))
    let now = WallClock.now
    for batch in batches {
      table.add(
        [
          batch.id, batch.name ?? "-", batch.shownState, Quantity.count(batch.total) + (batch.isGrowing ? "+" : ""),
          Quantity.count(batch.ok), Quantity.count(batch.notOK), Quantity.count(batch.running + batch.queued),
          // A batch ID is a UUIDv7, which contains its creation time.
          UUIDv7(batch.id).map { Quantity.age(seconds: Double(now.milliseconds - $0.time.milliseconds) / 1e3) } ?? "-",
          batch.createdAt ?? "-",
        ] + (hasOwners ? [batch.owner ?? "-"] : []))
    }
    return table.rows.isEmpty ? "no batches\n" : table.text(width: width)
  }
}

extension JSONValue {
  /// The value serialized as one line of JSON, including the trailing newline.
  var line: String {
    var writer = JSONWriter()
    writer.value(self)
    writer.endLine()
    return String(decoding: writer.bytes, as: UTF8.self)
  }
}
