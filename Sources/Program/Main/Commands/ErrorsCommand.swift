import Clockwork
import Flags
import JSON
import Messages

/// `ignareo errors`, which shows a batch's failures grouped by cause.
extension Command {
  static let errors = Command(
    "errors", "ID", "shows a batch's failures and warnings so far, grouped by cause",
    examples: ["ignareo errors ID"],
    details: """
      The EXAMPLES column lists task indexes: `ignareo why ID INDEX` explains one.
      `ignareo retry ID` retries the failed tasks; `ignareo retry ID --code timeout` only those with that code.
      """,
    flags: ClusterClient.flags
  ) { flags in
    let id = try BatchID(flags)
    return try ClusterClient.run(flags) { client in
      let response = try await client.fetchJSON("/batches/\(id)/errors")
      guard !client.wantsJSON else {
        Terminal.write(response.line)
        return .success
      }
      // The node list only adds detail, so the failures are shown even if this request fails.
      let nodes = try? await client.poll("/nodes?role=node")
      Terminal.write(ErrorsCommand.text(response, nodes: nodes, width: Terminal.outputColumns))
      return .success
    }
  }
}

enum ErrorsCommand {
  private static let maxAdviceCount = 5

  /// Formats the response of `GET /batches/{id}/errors`.
  ///
  /// - Parameters:
  ///   - nodes: the body of `GET /nodes`.
  ///   - showsExamples: whether to show the indexes of example tasks. Pass false if the tasks belong to different
  ///     batches.
  ///   - width: the available width, in terminal columns.
  static func text(_ response: JSONValue, nodes: JSONValue? = nil, showsExamples: Bool = true, width: Int = .max)
    -> String
  {
    // `groups` has the causes of tasks that failed for good, and `failing` those of attempts that are being retried.
    let finalFailures = FailureCause.all(in: response["groups"])
    let retriedFailures = FailureCause.all(in: response["failing"])
    var sections: [String] = []
    if !finalFailures.isEmpty {
      let others = response["others"]?.int ?? 0
      sections.append(
        list(finalFailures, showsExamples, width: width)
          + (others > 0 ? "and \(Quantity.count(others)) of other kinds\n" : ""))
    }
    if !retriedFailures.isEmpty {
      sections.append(
        "recent failed attempts, which are retried:\n" + list(retriedFailures, showsExamples, width: width))
    }
    if sections.isEmpty { sections.append("nothing has failed\n") }
    let advice =
      finalFailures.compactMap { $0.nodeAdvice(retrying: response["id"]?.string) }
      + retriedFailures.compactMap { $0.nodeAdvice(retrying: nil) }
    let problems =
      nodes.map { WhyCommand.problems($0, of: Set((finalFailures + retriedFailures).flatMap(\.nodes))) } ?? []
    let notes = advice.prefix(maxAdviceCount) + problems
    if !notes.isEmpty {
      sections.append(notes.map { HelpTable.wrappingLongLines(Table.printable($0), to: width) + "\n" }.joined())
    }
    let warnings = WarningCounts(in: response).entries
    if !warnings.isEmpty { sections.append(SummaryReport.text(of: warnings, width: width)) }
    return sections.joined(separator: "\n")
  }

  /// Formats the causes as a table, or as paragraphs if a table would truncate the messages.
  private static func list(_ causes: [FailureCause], _ showsExamples: Bool, width: Int) -> String {
    func examples(_ cause: FailureCause) -> String { cause.examples.map(String.init).joined(separator: " ") }
    var table = Table(
      [.right("COUNT"), .left("CODE"), .left("HOST", .truncate)] + (showsExamples ? [.left("EXAMPLES")] : [])
        + [.left("MESSAGE", .truncate)])
    for cause in causes {
      let cells = [Quantity.count(cause.count), cause.code, cause.hosts ?? "-"]
      table.add(cells + (showsExamples ? [examples(cause)] : []) + [cause.message])
    }
    guard table.text().split(separator: "\n").contains(where: { TextWidth.of(String($0)) > width }) else {
      return table.text()
    }
    return causes.map {
      let suffix = showsExamples ? ", such as \(examples($0))" : ""
      let paragraph = "\(Table.printable($0.text))\(suffix)\n  \(Table.printable($0.message))"
      return HelpTable.wrappingLongLines(paragraph, to: width) + "\n"
    }.joined()
  }
}
