import Clockwork
package import JSON
import Loop

/// For a job without a state directory.
extension JobInput {
  package func wholeBatch() throws(JobError) -> BatchRequest {
    let id = job.batchKey ?? JobRounds.uniqueID()
    let lines = try RoundBuilder(input: self, now: WallClock.now)
      .lines(startTime: nil, includes: { $0 < job.first ?? .max }, keySeed: { "\(id) \($0)" })
    return BatchRequest(tasks: .lines(lines), key: job.batchKey)
  }

  package func preview(tasks shown: Int) throws -> (RerunSummary, [JSONValue]) {
    let sent = min(count, job.first ?? .max)
    return (RerunSummary(toSend: sent, postponed: count - sent), try (0..<min(shown, sent)).map(task))
  }
}
