import Clockwork
import Flags
import HTTP
import JSON
import Loop

/// The flags that change every task, so that common jobs need no template.
struct RequestFlags: Sendable {
  static let flags =
    [
      Flag(
        "header", .repeated("'NAME: VALUE'"), "a request header; may contain {{column}} and {{$secret.NAME}}",
        short: "H"),
      Flag("method", .value("METHOD"), "the request method (default GET)", short: "X"),
      Flag("attempts", .value("N"), "maximum attempts per task, with backoff between retries"),
      Flag("timeout", .value("SECONDS"), "timeout per attempt (default 60)"),
      Flag("proxy", .value("URL"), "send requests through an http, https, socks4a or socks5h proxy"),
      Flag(
        "at", .value("TIME"), "start no earlier than 12:00:00 (local) or an RFC 3339 time", isFromEnvironment: false),
      Flag("save", .value("PATH"), "stream each body to a file: DIR/, 'img/{{name}}' or s3://bucket/prefix/"),
      Flag(
        "store", .value("NAME"), "with --save on a cluster: a store that its nodes declare", isFromEnvironment: false),
      Flag(
        "extract", .repeated("'NAME=SELECTOR'"),
        "a field by CSS selector, instead of the body: 'title=h1::text', or a list: 'links[]=a::attr(href)'"),
    ] + PagingFlags.flags

  /// A partial task; nil if no flag is given.
  let overrides: JSONValue?
  let startAt: Timestamp?
  let save: SavePattern?
  let paginates: Bool
  /// Why these flags do not suit an input that has only flows; nil if they do.
  let flowConflict: String?

  init(_ flags: ScannedFlags, isEmbedded: Bool) throws(UsageError) {
    let (attempts, timeout) = (try flags.integer("attempts", in: 1...1_000), try flags.seconds("timeout"))
    if timeout == .zero { throw flags.error("timeout", "must be more than 0") }
    let headers = try Self.headers(flags)
    let save = try SavePattern(flags, isEmbedded: isEmbedded, keepsBody: PagingFlags.defaults(flags) != nil)
    let (extract, next) = (try ExtractFlag.argument(flags), try PagingFlags.argument(flags))
    paginates = next != nil
    if paginates, save?.isDirectory == false {
      throw flags.error("save", "needs a directory with --next, such as pages/")
    }
    flowConflict = ["extract", "next", "method"].first(where: flags.isOnCommandLine).map {
      "--\($0) has no meaning for a flow, whose steps choose their methods, extract fields and repeat requests"
    }
    let startAt = try flags.text("at").map { text throws(UsageError) in
      guard let time = ClockTime.parse(text, now: WallClock.now) else {
        throw flags.error(
          "at", "'\(Table.printable(text))' is not a time such as 12:00:00 or 2027-01-31T12:00:00+01:00")
      }
      return time
    }
    let arguments = JSONValue.object { args in
      args.member("method", ifPresent: flags.text("method")?.uppercased())
      args.member("proxy", ifPresent: flags.text("proxy"))
      if let save { args.member("save", save.argument) }
      if let extract { args.member("extract", extract) }
      args.member("next", ifPresent: next)
      guard !headers.isEmpty else { return }
      args.object("headers") { object in
        for (name, values) in headers {
          if values.count == 1 { object.member(name, values[0]) } else { object.member(name, values) }
        }
      }
    }
    let task = JSONValue.object { task in
      if let attempts { task.member("attempts", attempts) }
      if let timeout { task.member("timeout_s", timeout.inSeconds) }
      task.member("start_at", ifPresent: startAt?.rfc3339)
      if arguments.members?.isEmpty == false { task.member("args", arguments) }
    }
    (overrides, self.startAt, self.save) = (task.members?.isEmpty == false ? task : nil, startAt, save)
  }

  /// Says when the tasks will start, so that a time on the wrong day is noticed.
  var startNote: String? {
    startAt.map { time in
      let left = WallClock.now.duration(to: time).inSeconds
      return left > 0
        ? "the tasks start at \(time.rfc3339), in \(Quantity.span(seconds: left))"
        : "\(time.rfc3339) was \(Quantity.span(seconds: -left)) ago, so the tasks start now"
    }
  }

  /// Errors do not quote a header, which may hold a key.
  private static func headers(_ flags: ScannedFlags) throws(UsageError) -> [(name: String, values: [String])] {
    var headers: [(name: String, values: [String])] = []
    for text in flags.texts("header") {
      guard let colon = text.firstIndex(of: ":"), case let name = String(text[..<colon]), HTTPHeaders.isName(name)
      else {
        throw flags.error("header", "must have the form 'Name: value', in quotes")
      }
      let value = String(text[text.index(after: colon)...].drop { $0 == " " })
      if let index = headers.firstIndex(where: { $0.name.lowercased() == name.lowercased() }) {
        headers[index].values.append(value)
      } else {
        headers.append((name, [value]))
      }
    }
    return headers
  }
}
