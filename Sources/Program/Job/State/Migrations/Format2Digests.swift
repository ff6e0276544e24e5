import Fetch
import JSON

/// Matches a job's input with rows stored by an older release (commit 6bb1acf2), whose request digests include the
/// settings `follow_redirects`, `max_redirects` and `next.total`.
///
/// The digests in the ledger (the job's stored state) stay as they are, because idempotency keys derive from them. The
/// input's rows adopt them instead. A row is described if the text of its request is stored too.
enum Format2Digests {
  private static let names = ["follow_redirects", "max_redirects"]
  /// The maximum number of combinations of these settings, each of which is tried on every new row. Rows with further
  /// combinations match only if their settings are unchanged.
  private static let maxCombinations = 16

  /// Replaces the request digests of `input` with the legacy ones wherever the ledger has those.
  static func adopt(_ ledger: inout JobLedger, by input: inout JobInput, results: () throws(JobError) -> LineFile)
    throws(JobError)
  {
    // An empty list means that the job has no legacy digests. Nil means that they have not been looked for yet.
    guard ledger.record.digestedSettings?.isEmpty != true else { return }
    var combinations =
      if let recorded = ledger.record.digestedSettings { recorded } else {
        try described(in: ledger, results: results())
      }
    let stored = Set(ledger.rows.map(\.request) + (ledger.record.round?.changedRequests.map(\.value) ?? []))
    try input.replaceRequests { task, request in
      guard task.kind == .http, let args = task.args else { return request }
      // Not every request is described, and two tasks may differ in nothing but these settings.
      if let ownSettings = settings(in: args), let digest = digest(request, of: args, with: ownSettings),
        stored.contains(digest)
      {
        add(ownSettings, to: &combinations)
        return digest
      }
      if stored.contains(request) { return request }
      return combinations.compactMap { digest(request, of: args, with: $0) }.first(where: stored.contains) ?? request
    }
    ledger.record.digestedSettings = combinations
  }

  /// Removes these settings from a stored request, so that it has the form that `TaskParts` produces.
  static func withoutSettings(_ request: JSONValue) -> JSONValue {
    let next = request["next"].map { $0.kind == .object ? $0.setting("total", to: nil) : $0 }
    return names.reduce(request.setting("next", to: next)) { $0.setting($1, to: nil) }
  }

  /// The combinations of these settings that occur in the stored request texts.
  private static func described(in ledger: JobLedger, results: LineFile) throws(JobError) -> [JSONValue] {
    let reader = LineFile.Reader(results)
    // Always include the empty combination, because a row without a description may be absent from this input, and
    // return with its settings in a later run.
    var combinations: [JSONValue] = [.object { _ in }]
    for row in ledger.rows where row.requestOffset >= 0 {
      let line = try reader.line(at: row.requestOffset)
      if let rowSettings = (try? JSONValue.parse(line)).flatMap(settings) { add(rowSettings, to: &combinations) }
    }
    return combinations
  }

  private static func add(_ settings: JSONValue, to combinations: inout [JSONValue]) {
    guard combinations.count < maxCombinations, !combinations.contains(where: { $0.bytes == settings.bytes }) else {
      return
    }
    combinations.append(settings)
  }

  /// The task's values for these settings; nil if it has none. All of `next` is included, because its digest depends on
  /// the order of its members.
  private static func settings(in args: JSONValue) -> JSONValue? {
    let settings = JSONValue.object { object in
      for name in names { object.member(name, ifPresent: args[name]) }
      if let next = args["next"], next["total"] != nil { object.member("next", next.setting("rows", to: nil)) }
    }
    return settings.members?.isEmpty == false ? settings : nil
  }

  /// The request's digest as the older release computed it with `settings`; nil if they belong to another pagination
  /// rule.
  private static func digest(_ request: Digest, of args: JSONValue, with settings: JSONValue) -> Digest? {
    var digest = request
    if let rule = settings["next"]?.setting("total", to: nil) {
      guard rule.bytes == args["next"]?.setting("rows", to: nil).setting("total", to: nil).bytes else { return nil }
      digest.remove(ArraySlice("next".utf8), rule)
    }
    settings.forEachMember { digest.insert($0.raw, $1) }
    return digest
  }
}
