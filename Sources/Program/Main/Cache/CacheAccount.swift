import Digests
import Flags
import JSON
import Loop

/// Names the account of an embedded job's credentials, so that its entries stay apart from those of other accounts.
///
/// As with saved files, the same credentials are the same account, and so are new ones in the same job. The cache
/// has a small file for the hash of either, which holds the name.
struct CacheAccount: Sendable {
  private let id: String
  private let headers: [String]
  private let directory: String
  /// The names of its files. Empty if no credential is written out in the command.
  private let aliases: [String]

  init(in cache: String, _ submit: SubmitPlan, _ flags: ScannedFlags) {
    let credentials = JobCredentials(submit.request.overrides, template: submit.source.task, flags)
    let directory = "\(cache)/accounts"
    let names = ["credentials " + credentials.text] + [credentials.jobID].compactMap { $0.map { "job " + $0 } }
    self.directory = directory
    headers = credentials.names
    aliases = headers.isEmpty ? [] : names.map { Digest.identifier($0) }
    id = aliases.lazy.map { File.text(at: "\(directory)/\($0)") }.first { !$0.isEmpty } ?? aliases.first ?? ""
  }

  /// The member `account` of `cache`.
  var argument: JSONValue {
    .object {
      $0.member("id", id)
      $0.member("headers", headers)
    }
  }

  func record() throws(FileError) {
    for alias in aliases where File.text(at: "\(directory)/\(alias)") != id {
      try Directory.create(directory)
      try AtomicFile.write(Array(id.utf8), to: "\(directory)/\(alias)")
    }
  }
}
