import Clockwork

/// Tracks the cluster's problems across periodic refreshes: records when each one began, escalates those that last too
/// long, and ranks them.
///
/// This is a pure state machine, driven by `ProblemWatch`.
struct ProblemList {
  struct Entry {
    let problem: ClusterProblem
    let since: Timestamp
  }

  private struct History {
    /// When the problem was first seen.
    let since: Instant
    /// The same moment as `since`, on the wall clock.
    let time: Timestamp
    var isLogged = false
  }

  /// The maximum number of new problems that one refresh logs. Later refreshes log the remainder.
  static let maxLoggedPerRefresh = 100

  private var histories: [ClusterProblem.ID: History] = [:]
  /// The listed problems, worst first.
  private(set) var entries: [Entry] = []

  /// - Parameters:
  ///   - problems: all problems that currently exist.
  ///   - time: the wall-clock time that corresponds to `now`.
  /// - Returns: the new problems that the caller should log.
  mutating func update(_ problems: [ClusterProblem], at now: Instant, _ time: Timestamp) -> [ClusterProblem] {
    let earlier = exchange(&histories, with: Dictionary(minimumCapacity: problems.count))
    var listed: [Entry] = []
    var problemsToLog: [ClusterProblem] = []
    for var problem in problems {
      var history = earlier[problem.id] ?? History(since: now, time: time)
      defer { histories[problem.id] = history }
      guard now - history.since >= problem.cause.minDuration else { continue }
      let stalledSince = max(history.since, problem.progressAt ?? history.since)
      if let escalation = problem.cause.escalationDelay, now - stalledSince >= escalation { problem.severity = .error }
      if !history.isLogged, problemsToLog.count < Self.maxLoggedPerRefresh, problem.cause.isLogged {
        history.isLogged = true
        problemsToLog.append(problem)
      }
      listed.append(Entry(problem: problem, since: history.time))
    }
    entries = Self.ranked(listed)
    return problemsToLog
  }

  /// Sorts the entries, worst first. Ties are broken by ID, so that the order is stable across refreshes even though
  /// the input is in dictionary order.
  private static func ranked(_ entries: [Entry]) -> [Entry] {
    let ranks = entries.enumerated().map { index, entry in
      let problem = entry.problem
      let rank = (problem.cause.rawValue, -problem.weight, entry.since, problem.id.key)
      return (severity: problem.severity, rank: rank, index: index)
    }
    return ranks.sorted { $0.severity == $1.severity ? $0.rank < $1.rank : $0.severity > $1.severity }
      .map { entries[$0.index] }
  }

  /// Returns the `limit` worst errors and warnings. Each cause gets one entry before any gets a second, even if that
  /// exceeds `limit`, so that one cause cannot hide the others.
  func worst(_ limit: Int) -> (entries: [Entry], omitted: Int) {
    let problems = entries.prefix { $0.problem.severity > .info }
    var unlisted = Set(problems.lazy.map(\.problem.cause))
    var spare = limit - unlisted.count
    let listed = problems.filter { entry in
      if unlisted.remove(entry.problem.cause) != nil { return true }
      spare -= 1
      return spare >= 0
    }
    return (listed, problems.count - listed.count)
  }

  /// The informational entries.
  var notices: [Entry] { entries.filter { $0.problem.severity == .info } }

  /// The number of problems with this severity, by kind. Kinds without problems are included with a count of 0.
  func counts(of severity: ProblemSeverity) -> [String: Int] {
    let kinds = ProblemCause.allCases.filter { $0 != .limit }.map { ($0.kind, 0) }
    let occurrences = entries.lazy.filter { $0.problem.severity == severity }.map { ($0.problem.cause.kind, 1) }
    return Dictionary(kinds + occurrences, uniquingKeysWith: +)
  }
}
