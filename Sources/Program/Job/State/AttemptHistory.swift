import JSON
import Loop

/// Reads the `AttemptLog` of a job's in-process node, to find out which tasks were actually sent. After a crash, the
/// journal shows only which tasks the node had been given.
struct AttemptHistory {
  enum Evidence {
    case unsent
    case sent
    /// The task has ended. The JSON has the members of its result.
    case ended(JSONValue)
  }

  private let reader: LineFile.Reader
  /// For each task index, the number of attempts that may have taken effect, and the offset of the last attempt's
  /// result.
  private var tasks: [Int: (attempts: Int, result: Int?)] = [:]

  /// Returns nil unless the log is known to be complete: it was synced when the round (the job's batch) was suspended,
  /// or the host has not rebooted since it was written.
  init?(at path: String, of round: JobRecord.Round) {
    guard round.boot != nil, round.isDrained || round.boot == BootClock.id, let file = try? LineFile(path: path)
    else { return nil }
    self.init(file)
  }

  init?(_ file: LineFile) {
    reader = LineFile.Reader(file)
    var offset = 0
    do {
      while let line = try reader.nextLine() {
        let record = try JSONValue.parse(line, depthLimit: JSONLimits.depth + 1)
        // A `start` line begins an attempt, a `no_effect` line says that it failed harmlessly, and any other line is a
        // result.
        if let index = record["start"]?.int {
          tasks[index] = ((tasks[index]?.attempts ?? 0) + 1, nil)
        } else if let index = record["no_effect"]?.int {
          tasks[index]?.attempts -= 1
        } else if let index = record["index"]?.int {
          tasks[index]?.result = offset
        } else {
          return nil
        }
        offset += line.count + 1
      }
    } catch { return nil }
  }

  func evidence(for index: Int) throws(JobError) -> Evidence {
    guard let task = tasks[index], task.attempts > 0 else { return .unsent }
    guard let offset = task.result else { return .sent }
    return .ended(JSONValue(trusted: try reader.line(at: offset)))
  }
}
