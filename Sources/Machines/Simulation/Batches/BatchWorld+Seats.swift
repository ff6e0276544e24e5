import Batch
import Clockwork

/// Support for several independent coordinators, which share the nodes but have their own disks and batches.
///
/// Each coordinator occupies a seat. The simulation works on one seat at a time, `currentSeat`, and `coordinator` and
/// `disk` refer to that seat. A life is the number of one coordinator process, counted from 1 across all seats.
extension BatchWorld {
  /// The state of one coordinator, including the parts that survive a restart of its process.
  struct Seat {
    /// Nil while no process runs.
    var coordinator: VirtualCoordinator?
    var disk = VirtualDisk()
    /// Whether the machine has no power, so that it is silent instead of refusing connections.
    var isHostOff = false
    /// The drift of the coordinator's clock, in parts per million.
    var clockDriftPPM: Int64 = 0
    /// The number of this seat's latest process, or 0 before the first start.
    var life = 0
    /// The latest process's name, represented as a number.
    var name = 0
  }

  var coordinator: VirtualCoordinator? {
    _read { yield seats[currentSeat].coordinator }
    _modify { yield &seats[currentSeat].coordinator }
  }

  var disk: VirtualDisk {
    _read { yield seats[currentSeat].disk }
    _modify { yield &seats[currentSeat].disk }
  }

  /// Selects the seat that `coordinator`, `disk` and the per-coordinator checkers refer to.
  mutating func selectSeat(_ seat: Int) {
    currentSeat = seat
    checkers.currentSeat = seat
  }

  func seat(ofLife life: Int) -> Int { seatOfLife[life - 1] }

  /// The identity by which nodes recognize a process's coordinator. It stays the same across restarts.
  func identity(ofLife life: Int) -> Int { identityOfLife[life - 1] }

  /// The seat that an event concerns, or nil if it concerns no particular coordinator.
  func seat(of event: Event) -> Int? {
    switch event {
    case .submit(let batch), .responded(let batch, _), .addTasks(let batch), .cancel(let batch), .pause(let batch):
      batches[batch].seat
    case .lease(let event): seat(ofLife: event.life)
    case .addItems(let pool): pools[pool].seat
    case .cancelResponded(_, let life), .wake(let life, _), .journal(let life, _), .committed(let life),
      .retryDisk(let life), .review(let life), .challenge(_, let life, _),
      .dispatchInput(let life, _), .listShards(_, let life, _), .cancels(_, let life, _, _, _), .poll(_, let life),
      .report(_, let life, _):
      seat(ofLife: life)
    case .arrives(let number), .messageArrives(let number, _), .fails(let number, _), .garbles(let number),
      .idleTimeout(let number, _):
      requests[number].map { seat(ofLife: $0.life) }
    case .step, .discardShard, .shardExpires, .returnUnstartedTasks, .loop, .reachesHost, .leavesHost, .gossipResumes,
      .leave, .restartAfterCrash,
      .faultsEnd, .idleCheckBegins, .simulationEnds:
      nil
    }
  }

  /// Reports to the fairness checker whether the current coordinator is waiting for node capacity.
  mutating func checkStarvation() {
    guard seats.count > 1, let coordinator else { return }
    let isWaiting = coordinator.batches.contains {
      coordinator.machine.scheduler.progress(of: $0.key)?.waitingFor == .capacity
    }
    checkers.fairness.observe(currentSeat, isWaiting: isWaiting, at: now)
  }
}
