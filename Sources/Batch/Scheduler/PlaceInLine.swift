package import Clockwork
package import Messages

/// What a task that waits at its key's limit has before it.
package struct PlaceInLine: Sendable, Equatable {
  package let limit: TaskLimit
  /// Tasks of the key that run.
  package let running: Int
  /// Tasks of the key that come first, over all batches; counted up to a million.
  package let ahead: Int
}

extension Scheduler {
  /// Nil for a task that waits at no limit.
  package func placeInLine(of index: Int, in id: UUIDv7) -> PlaceInLine? {
    guard let batch = batchSlots[id], batches[batch].tasks.indices.contains(index),
      batches[batch].tasks[index].state == .queued
    else { return nil }
    let lane = Int(batches[batch].tasks[index].lane)
    guard case .limited = batches[batch].lanes[lane].place, let limit = batches[batch].limit(of: lane) else {
      return nil
    }
    let limiter = batches[batch].lanes[lane].limiter
    guard limiter != TaskSlot.none else { return nil }
    let others = limits.waiters(at: limiter, upTo: SchedulerLimits.lanesInLine).filter {
      $0.batch != batches.key(of: batch) || Int($0.lane) != lane
    }
    // Lanes take turns: of another one no more go first than of its own.
    let own = batches[batch].position(of: index, in: lane)
    let ahead = others.reduce(own) { sum, waiter in
      sum + (batches.slot(of: waiter.batch).map { min(own + 1, Int(batches[$0].lanes[Int(waiter.lane)].count)) } ?? 0)
    }
    return PlaceInLine(limit: limit, running: limits.running(at: limiter), ahead: ahead)
  }

  /// A task that waits at a limit with as many before it as any, among some of the batch's lanes; nil where none does.
  package func lastInLine(of id: UUIDv7) -> Int? {
    guard let batch = batchSlots[id], batches[batch].limited > 0 else { return nil }
    let count = batches[batch].lanes.count
    let places = stride(from: 0, to: count, by: max(1, count / SchedulerLimits.lanesInLine))
    let limited = places.filter { if case .limited = batches[batch].lanes[$0].place { true } else { false } }
    return limited.max { batches[batch].lanes[$0].count < batches[batch].lanes[$1].count }.flatMap { lane in
      [batches[batch].lanes[lane].tail, batches[batch].lanes[lane].head].map(Int.init).first {
        batches[batch].tasks.indices.contains($0) && batches[batch].tasks[$0].state == .queued
      }
    }
  }
}

extension BatchState {
  /// Queued tasks before it in its lane, so many at most.
  fileprivate func position(of index: Int, in lane: Int) -> Int {
    if lanes[lane].tail == UInt32(index) { return Int(lanes[lane].count) - 1 }
    var (next, before, steps) = (lanes[lane].head, 0, 0)
    while next != TaskSlot.none, Int(next) != index, steps < SchedulerLimits.tasksInLine {
      if tasks[Int(next)].state == .queued { before += 1 }
      (next, steps) = (tasks[Int(next)].link, steps + 1)
    }
    return before
  }
}
