import Fetch
import Flags
import JSON

extension AnyFlag {
  static let curl = Flag(
    "curl", .value("COMMAND|@FILE"), "a curl command as the template, such as a browser's Copy as cURL", group: .input,
    rank: 3, env: .ignored)
  /// `IGNAREO_DATA` names the coordinator's data directory.
  static let data = Flag(
    "data", .repeated("DATA"), "POST a form or JSON: 'id={{id}}', or @FILE", short: "d", group: .requests, rank: 2,
    env: .ignored)
  static let dataBinary = Flag(
    "data-binary", .repeated("DATA"), "like --data, but @FILE is streamed unchanged", group: .requests, rank: 3,
    env: .ignored)
  static let form = Flag(
    "form", .repeated("NAME=VALUE"), "POST a multipart field, or a file: 'photo=@img/{{name}}'", short: "F",
    group: .requests, rank: 4, env: .ignored)
  static let uploadFile = Flag(
    "upload-file", .value("FILE"), "PUT a file: 'img/{{name}}'", short: "T", group: .requests, rank: 5, env: .ignored)
  static let user = Flag(
    "user", .value("USER:PASSWORD"), "basic authentication", short: "u", group: .credentials, rank: 3, env: .ignored)
  static let cookie = Flag(
    "cookie", .repeated("NAME=VALUE"), "a cookie to send", short: "b", group: .credentials, rank: 4, env: .ignored)
}

/// Parses `--curl`, which takes a whole curl command, and the flags that mirror curl's options, such as `--data` and
/// `--user`.
struct CurlFlags {
  static let bodyFlags: [AnyFlag] = [.data, .dataBinary, .form, .uploadFile]
  /// The flags that mirror curl's options.
  static let options = bodyFlags + [.user, .cookie]

  /// The task template built from `--curl`; nil without that flag.
  let template: JSONValue?
  /// The request settings from the other flags.
  let request: CurlRequest
  /// The paths of the files to upload, which may contain placeholders.
  let uploads: [OptionText]
  /// The files that every task sends as its body or as part of it.
  let constantBodies: [CurlFiles.ConstantBody]

  /// - Parameters:
  ///   - contentType: the `Content-Type` from `--header`, if any.
  ///   - store: the name of the store (a directory that nodes may read) with the files to upload.
  init(_ flags: ScannedFlags, contentType: String?, store: String?) throws(UsageError) {
    var files = CurlFiles(store: store, contents: Self.contents)
    var command: CurlRequest?
    if let text = flags.text(.curl) {
      do throws(CurlError) {
        let bytes = text.hasPrefix("@") ? try Self.contents(of: String(text.dropFirst())) : Array(text.utf8)
        command = try CurlRequest(CurlOption.parse(command: bytes), contentType: contentType, files: &files)
      } catch { throw flags.error(.curl, Table.printable(error.message)) }
    }
    if flags.has(.data), flags.has(.dataBinary) { throw flags.error(.data, "cannot be used with --data-binary") }
    // `implied` (the method and headers that curl derives from a body) is non-nil only if the command has a body.
    if command?.implied != nil {
      try flags.refuse(Self.bodyFlags, "cannot be used with a --curl command that has a body; edit that one")
    }
    let options = Self.options.flatMap { flag in flags.values(flag).map { CurlOption(flag.name, $0.utf8) } }
    do throws(CurlError) {
      request = try CurlRequest(options, contentType: contentType ?? command?["content-type"]?.last, files: &files)
    } catch { throw UsageError(Table.printable(error.message)) }
    template = command?.task
    uploads = files.paths
    constantBodies = files.constantBodies
    for text in flags.values(.user) { CommandLineWiper.wipe(text) }
  }

  private static func contents(of path: String) throws(CurlError) -> [UInt8] {
    try TemplateFile.read(path == "-" ? "/dev/stdin" : path) { cause, isTooLarge in
      CurlError(
        "cannot read '\(path)': \(cause)\(isTooLarge ? "; --data-binary @FILE streams a body of any size" : "")")
    }
  }
}
