import IgnareoClient
import Job
import Loop

/// Words the errors of `CoordinatorClient` for a command's user.
extension Failure {
  /// The coordinator's messages refer to HTTP endpoints. Each pair maps such a reference to its command-line
  /// equivalent.
  private static let commands = [
    ("GET /batches/{id}/errors", "`ignareo errors ID`"), ("GET /batches", "`ignareo batches`"),
    ("GET /pools", "`ignareo pools`"), ("GET /nodes", "`ignareo nodes`"),
    ("DELETE /pools/{name}", "`ignareo pool NAME drop`"), ("POST /pools/{name}/items", "`ignareo pool NAME add`"),
    ("GET /queues", "`ignareo queues`"), ("PUT /queues/{name}", "`ignareo queue NAME create`"),
    ("PATCH /queues/{name}", "`ignareo queue NAME change`"),
    ("POST /batches", "`ignareo submit`"), ("?status=, ?code= and ?host=", "--status, --code and --host"),
    ("?status=unknown", "--status unknown"), ("?new=false", "--again"),
  ]

  init(_ error: ClientError, in group: CoordinatorGroup, isEmbedded: Bool) {
    if let cause = error.underlying {
      self.init(wrapping: (cause as? FileError).map { JobError($0) } ?? cause)
      return
    }
    switch error.kind {
    case .cancelled: self.init("interrupted", status: .interrupted)
    case let kind where isEmbedded && [.unavailable, .bodyNotKept, .cutOff, .idleTimeout].contains(kind):
      self = .stalled
    default:
      let lines = error.causes.map(Self.namingCommands) + [Self.lastLine(of: error, in: group)].compactMap(\.self)
      self.init(lines.joined(separator: "\n"), status: error.isUnreachable ? .unreachable : .failed, code: error.code)
      if isEmbedded { self = forEmbeddedRun }
    }
  }

  private static func namingCommands(in text: String) -> String {
    commands.reduce(text) { $0.split(separator: $1.0, omittingEmptySubsequences: false).joined(separator: $1.1) }
  }

  private static func lastLine(of error: ClientError, in group: CoordinatorGroup) -> String? {
    switch (error.kind, error.advice) {
    case (.responseLost, _): "The request may have taken effect, wholly or in part, so it was not sent again."
    case (.bodyNotKept, _): "The input was too large to keep for another attempt; repeat the command."
    case (_, .checkAddress):
      "Start a cluster with `ignareo up`, or set its address: --coordinator URL or IGNAREO_COORDINATOR."
    case (_, .provideCA): "Pass the cluster's CA: --ca FILE, or --secure DIR with the cluster's directory."
    case (_, .checkCertificate): ClientError.Advice.certificateFix
    case (_, .listRedirectTarget(let target)):
      "\(ClientError.Advice.redirectRisk) If you trust its target, list it: --coordinator \(group.text),\(target)"
    case (_, nil): nil
    }
  }
}
