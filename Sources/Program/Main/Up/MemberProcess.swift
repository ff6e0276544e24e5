import Glibc
import JSON
import Loop
import Net

/// A coordinator or node (a cluster member) that `ignareo up` runs as a child process of the same executable. The child
/// has its own process group, so that Ctrl-C reaches only `up`, which stops the members in order. If `up` exits for any
/// reason, the child gets SIGTERM and drains.
///
/// Guarded by: the loop's thread.
final class MemberProcess: ChildProcessDelegate, @unchecked Sendable {
  enum State: Equatable {
    case starting
    case ready(ReadyMember)
    /// The process has exited. The text describes how.
    case ended(String)
  }

  let name: String
  private(set) var state = State.starting
  private let child: ChildProcess
  private let onChange: () -> Void
  private var lines = Net.LineSplitter(limit: MemberProcess.maxReadyLineBytes)

  /// A generous limit for the ready line, the JSON line that a member prints to standard output once it has started.
  private static let maxReadyLineBytes = 65_536

  /// - Parameter onChange: called on the loop when the process reports that it is ready, and when it exits.
  /// - Throws: `Failure` if the process cannot be started.
  init(_ name: String, arguments: [String], on loop: EventLoop, onChange: @escaping () -> Void) throws(Failure) {
    self.name = name
    self.onChange = onChange
    // Remove IGNAREO_JOIN, which would make all members join another cluster.
    var command = ProcessCommand(
      executable: Self.program, arguments: CommandLine.arguments.prefix(1) + arguments,
      environment: ProcessCommand.environment(without: ["IGNAREO_JOIN"]))
    command.output = .pipe
    command.parentDeathSignal = SIGTERM
    do throws(LoopError) { child = try ChildProcess(command, on: loop) } catch {
      throw Failure("cannot start \(name): \(error)")
    }
    child.delegate = self
  }

  var pid: Int32 { child.pid }
  var hasEnded: Bool { if case .ended = state { true } else { false } }

  func send(_ signal: Int32) { child.send(signal) }

  func child(_ child: ChildProcess, wrote bytes: Span<UInt8>, to stream: ChildProcess.Stream) {
    guard case .starting = state else { return }
    let piece = bytes.withUnsafeBufferPointer { Array($0) }
    try? lines.feed(piece) { line, _ in
      guard case .starting = state, let member = ReadyMember(line) else { return }
      state = .ready(member)
      onChange()
    }
  }

  func child(_ child: ChildProcess, closed stream: ChildProcess.Stream) {}
  func childDrained(_ child: ChildProcess) {}

  func child(_ child: ChildProcess, ended end: ProcessTermination) {
    state = .ended("\(end)")
    onChange()
  }

  /// The path of this executable, resolved so that process listings show a child under the program's name. If the file
  /// has been replaced since, this is `/proc/self/exe`, which still refers to the running binary.
  private static let program: String = {
    let link = "/proc/self/exe"
    return (try? Directory.resolve(link)).flatMap { access($0, X_OK) == 0 ? $0 : nil } ?? link
  }()
}

/// A member's identity and addresses, parsed from its ready line.
struct ReadyMember: Equatable {
  let role: String
  let name: String
  let http: String
  let gossip: String
  let pid: Int

  /// Returns nil if `line` is not a ready line.
  init?(_ line: ArraySlice<UInt8>) {
    guard let value = try? JSONValue.parse(line), value["event"]?.string == "ready",
      let role = value["role"]?.string, let name = value["name"]?.string, let http = value["http"]?.string,
      let gossip = value["gossip"]?.string, let pid = value["pid"]?.int
    else { return nil }
    self.role = role
    self.name = name
    self.http = http
    self.gossip = gossip
    self.pid = pid
  }
}
