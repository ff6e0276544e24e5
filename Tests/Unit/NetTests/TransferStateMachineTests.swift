import Clockwork
import Testing

@testable import Net

@Suite("The transfer state machine")
struct TransferStateMachineTests {
  private typealias Input = TransferStateMachine.Input

  private struct Run {
    var machine: TransferStateMachine
    var now = Instant.zero

    init(excludesWaits: Bool = true, idleTimeout: Duration? = nil) {
      machine = TransferStateMachine(clock: TransferClock(timeout: .seconds(10), idleTimeout: idleTimeout, at: .zero))
      if excludesWaits { machine.excludeQueueTimeFromTimeouts() }
    }

    @discardableResult
    mutating func send(_ inputs: [Input]) -> [TransferStateMachine.Action] {
      inputs.map { machine.handle($0, at: now) }
    }

    var hasExpired: Bool { machine.clock.expiry(at: now) != nil }
  }

  private static let path: [Input] = [.start, .resolved, .admitted, .slotGranted, .connectionAssigned, .sendPermitted]

  @Test("a hop is sent only after DNS, the gate, a slot, a connection and the gate again")
  func order() {
    var run = Run()
    #expect(
      run.send(Self.path) == [
        .resolve, .requestAdmission, .requestSlot, .requestConnection, .requestPermissionToSend, .send,
      ])
    #expect(run.send([.nextHop(mayHaveBeenProcessed: true)] + Self.path.dropFirst()).contains(.requestPermissionToSend))
  }

  @Test("an hour in any queue does not count toward the timeout", arguments: 1...5)
  func queues(step: Int) {
    var run = Run()
    run.send(Self.path.prefix(step) + [.blocked])
    run.now += .seconds(3600)
    #expect(run.machine.wait != nil && !run.hasExpired)
    run.send(Array(Self.path.dropFirst(step)))
    run.now += .seconds(9)
    #expect(run.machine.wait == nil && !run.hasExpired)
    run.now += .seconds(1)
    #expect(run.machine.clock.expiry(at: run.now) == .total(.seconds(10)))
  }

  @Test("connecting counts toward the timeout, and so does queueing unless it is excluded")
  func counted() {
    var dialling = Run()
    dialling.send(Self.path.prefix(4) + [.blocked, .dialStarted])
    var queued = Run(excludesWaits: false)
    queued.send(Self.path.prefix(3) + [.blocked])
    dialling.now = .zero + .seconds(10)
    queued.now = .zero + .seconds(10)
    #expect(dialling.hasExpired && queued.hasExpired)
  }

  @Test("neither the total nor the idle timeout runs while the memory budget pauses a body")
  func memory() {
    var run = Run(excludesWaits: false, idleTimeout: .seconds(1))
    run.send(Self.path + [.blocked])
    run.now += .seconds(60)
    run.send([.unblocked])
    #expect(!run.hasExpired)
    run.now += .seconds(1)
    #expect(run.machine.clock.expiry(at: run.now) == .idle(.seconds(1)))
  }

  @Test(
    "after a lost connection, a request is resent only if that is safe, and on a new connection",
    arguments: [true, false], [true, false])
  func resending(wasSent: Bool, isIdempotent: Bool) {
    var run = Run()
    run.send(Self.path)
    let actions = run.send([.connectionLost(wasReused: true, wasSent: wasSent, isIdempotent: isIdempotent)])
    #expect(run.machine.mayHaveBeenProcessed == wasSent)
    guard isIdempotent || !wasSent else { return #expect(actions == [.fail(.notIdempotent)]) }
    #expect(actions == [.requestConnection] && run.machine.needsNewConnection)
    // The server may have counted the first transmission, so the second one passes the gate too.
    #expect(run.send([.dialStarted, .connectionAssigned]) == [.none, wasSent ? .requestPermissionToSend : .send])
    if wasSent { run.send([.sendPermitted]) }
    let loss = Input.connectionLost(wasReused: false, wasSent: true, isIdempotent: true)
    #expect(run.send([loss]) == [.fail(.newConnectionClosed)])
  }

  @Test("a connection that closes while its request waits at the gate is replaced when the gate opens")
  func lostAtTheGate() {
    var run = Run()
    run.send(Self.path.prefix(5) + [.blocked])
    #expect(run.send([.connectionLost(wasReused: false, wasSent: false, isIdempotent: false)]) == [.none])
    #expect(run.machine.wait == .gate && !run.machine.mayHaveBeenProcessed)
    #expect(run.send([.sendPermitted, .dialStarted, .connectionAssigned]) == [.requestConnection, .none, .send])
  }

  @Test("after an abort, no input causes an action and no wait remains", arguments: 0...5)
  func aborted(step: Int) {
    var run = Run()
    run.send(Self.path.prefix(step) + (step > 0 ? [.blocked, .abort] : [.abort]))
    #expect(run.send(Self.path + [.blocked, .end, .start]).allSatisfy { $0 == .none })
    #expect(run.machine.wait == nil && run.machine.phase == .ended)
  }
}
