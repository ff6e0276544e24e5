internal import Glibc
internal import JSON
internal import Loop

/// One run of an AWS profile's `credential_process`, which prints credentials as JSON.
///
/// The command's arguments and output may contain secrets, so error messages quote neither. The command inherits the
/// node's standard error, so that the user sees any prompt to log in.
///
/// Guarded by: the event loop's thread.
final class CredentialProcess: ChildProcessDelegate {
  private static let timeoutSeconds = 45
  private static let maxOutputBytes = 64 << 10

  private let words: [String]
  private var output: [UInt8] = []
  /// The reason why the process was killed. Nil if it was not killed.
  private var killReason: String?
  private var waiter: UnsafeContinuation<ProcessTermination, Never>?

  init(_ words: [String]) { self.words = words }

  func credentials(on loop: EventLoop) async throws(StoreSetupError) -> SignatureV4.Credentials {
    // The shell is used only to search PATH. It does not interpret the words.
    var command = ProcessCommand(
      executable: "/bin/sh", arguments: ["sh", "-c", #"exec "$@""#, "credential_process"] + words,
      environment: ProcessCommand.environment())
    command.output = .pipe
    command.parentDeathSignal = SIGKILL
    let child: ChildProcess
    do { child = try ChildProcess(command, on: loop) } catch { throw failure("did not start: \(error)") }
    child.delegate = self
    let timer = loop.schedule(after: .seconds(Self.timeoutSeconds)) { [self] in
      kill(child, because: "did not finish within \(Self.timeoutSeconds) s")
    }
    let termination = await withUnsafeContinuation { waiter = $0 }
    timer.cancel()
    // The status is `unknown` if other code reaped the child first. The output alone then decides.
    guard killReason == nil, termination == .exited(status: 0) || termination == .unknown else {
      throw failure(killReason ?? termination.description)
    }
    guard let json = try? JSONValue.parse(output), json["Version"]?.int == 1,
      let credentials = SignatureV4.Credentials(fields: { json[$0]?.string })
    else { throw failure(#"did not print JSON with "Version": 1, AccessKeyId and SecretAccessKey"#) }
    return credentials
  }

  private func failure(_ cause: String) -> StoreSetupError {
    StoreSetupError("credential_process '\(words[0])' \(cause); run it on the node to see why")
  }

  private func kill(_ child: ChildProcess, because reason: String) {
    killReason = reason
    child.send(SIGKILL)
  }

  func child(_ child: ChildProcess, wrote bytes: Span<UInt8>, to stream: ChildProcess.Stream) {
    guard output.count + bytes.count <= Self.maxOutputBytes else {
      return kill(child, because: "printed more than \(Self.maxOutputBytes) bytes")
    }
    bytes.withUnsafeBufferPointer { output += $0 }
  }

  func child(_ child: ChildProcess, closed stream: ChildProcess.Stream) {}
  func childDrained(_ child: ChildProcess) {}
  func child(_ child: ChildProcess, ended end: ProcessTermination) { waiter.take()?.resume(returning: end) }
}
