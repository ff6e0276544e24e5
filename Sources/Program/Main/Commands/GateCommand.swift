import Flags
import Glibc
import Ignareo
import Loop

/// `ignareo gate`, which runs a rate limiter as a child process of another program. That program asks for a permit
/// (permission to send one request) before each request, and reports the outcome afterward.
extension Command {
  static let gate = Command(
    "gate", "", "enforces rate limits for the calling program, as Python's ignareo.Session does",
    details: """
      Reads permit requests and outcomes on standard input, and grants permits on standard output, as a node does for \
      a worker. Both must be pipes. It exits when standard input closes.
      """
  ) { flags in
    try flags.expectOperands(atMost: 0)
    try runOnLoop { try await PermitServer.serve(input: STDIN_FILENO, output: STDOUT_FILENO, on: $0) }
    return .success
  }
}
