import Batch
import Fetch
import Flags
import Flow
import HTTP
import Ignareo
import JSON
import Job
import Loop
import Messages
import Net
import Role
import Tables

extension AnyFlag {
  static let login = Flag(
    "login", .value("FLOW"), "first run the one flow of this file, and send its cookies with every request",
    group: .credentials, rank: 2, env: .ignored)
}

/// Implements `--login FLOW`: runs a login flow (one task with a sequence of HTTP steps) before the job, and passes the
/// resulting cookies to the job's batches as secrets. A secret is a named value that replaces `{{$secret.NAME}}` when a
/// task runs.
///
/// The tasks contain only the placeholder, so a new login does not change the job's stored state.
struct LoginFlag: Sendable {
  /// The value of each task's `cookies` argument.
  static let placeholder = "{{$secret.\(secretName)}}"

  private static let secretName = "IGNAREO_LOGIN"
  private static let defaultTimeout = JSONValue.int(60)

  /// The login flow, with the job's request settings applied.
  private let task: JSONValue
  /// A hash of the login flow without its passwords, which identifies the user across logins.
  private let account: String
  /// Whether the user has disabled the check that the site accepted the login form.
  private let ignoresLoginFormCheck: Bool
  /// Whether the user has disabled the check that detects a lost login during the job.
  private let ignoresLoginPageCheck: Bool
  /// The secrets that the user passed, such as the password.
  private let secrets: Secrets
  /// The login runs in this process, also for a job on a cluster, so it needs target rules of its own.
  private var targets = TargetRules()
  /// The text of `--template`, or a crawl's task. A cookie value that the user wrote into it is not masked as a secret,
  /// unless it looks like a credential. Jobs from earlier releases rely on that.
  private let template: ArraySlice<UInt8>

  /// Nil without the flag.
  init?(_ flags: ScannedFlags, _ submit: SubmitPlan) throws(UsageError) {
    guard let path = flags.text(.login) else { return nil }
    func error(_ reason: String) -> UsageError { flags.error(.login, Table.printable("'\(path)' \(reason)")) }
    let text = try TemplateFile.read(path) { cause, _ in error("cannot be read: \(cause)") }
    let flow: JSONValue
    do throws(Failure) { flow = try Self.flow(in: text) } catch let failure { throw error(failure.text) }
    task = Self.applying(submit.request.overrides, to: flow, isCrawl: submit.output.isCrawl)
    if let validationError = TaskCheck.validationError(of: task.bytes) {
      throw error("is not a valid flow: \(validationError)")
    }
    if FlowOutline(flow["args"]).addsTasks { throw error("adds tasks, which a login cannot do") }
    if let name = Secrets.names(usedIn: task.bytes).subtracting(submit.secrets.names).min() {
      throw error("uses {{$secret.\(name)}}; export \(name) and add --secret \(name)")
    }
    // The user name may be a secret too. Fill in all secrets, and then redact passwords by their field names.
    let filled = (try? submit.secrets.fill(flow, isTemplate: true)) ?? flow
    account = String(OnceKey(RedactedTask(filled).document.bytes).hash, radix: 16)
    ignoresLoginFormCheck = submit.request.ignoredChecks.has(.loginForm)
    secrets = submit.secrets
    ignoresLoginPageCheck = submit.request.ignoredChecks.has(.loginPage)
    template =
      (submit.output.isCrawl ? submit.source.task?.bytes : nil) ?? ArraySlice((flags.text(.template) ?? "").utf8)
    targets.allowed = try flags[.allowTarget]
    if !flags.has(.coordinator) { targets.denied = try flags[.denyTarget] }
  }

  /// Parses the `--login` file, which must hold exactly one flow: as a task, or in an array or a batch document.
  private static func flow(in text: [UInt8]) throws(Failure) -> JSONValue {
    // Skip a UTF-8 byte order mark.
    let text = text.dropFirst(text.starts(with: [0xef, 0xbb, 0xbf]) ? 3 : 0)
    let example = #"it must have one task, such as {"task":"flow","args":{"steps":[…]}}"#
    let document: JSONValue
    do throws(JSONError) { document = try JSONValue.parse(text) } catch {
      let isLines = (try? JSONValue.parse(text.prefix { $0 != 0x0a }))?["task"] != nil
      throw Failure(
        isLines
          ? "has several lines; \(example)" : "is not valid JSON: \(error.position(in: Array(text))): \(error.message)")
    }
    let tasks = document.elements ?? document["tasks"]?.elements ?? [document]
    guard tasks.count == 1 else { throw Failure("has \(Quantity.counted(tasks.count, "task")); \(example)") }
    let task = TaskLayers.task(tasks[0], inheriting: document["defaults"])
    guard FetchKind(task: task) == .flow, task["args"]?.kind == .object else {
      throw Failure("has no flow; \(example)")
    }
    return task
  }

  /// Applies the job's headers, proxy, checks and timeout to the flow. Some sites bind a session to the client's
  /// address or `User-Agent`, so the login's requests must look like the job's.
  private static func applying(_ jobOverrides: JSONValue?, to flow: JSONValue, isCrawl: Bool) -> JSONValue {
    let arguments = jobOverrides?["args"]
    // Omit headers that refer to an input column, because the login has no row.
    var headers = (arguments?["headers"]?.members ?? []).filter {
      !Secrets.withDummyValues($0.value).text.contains("{{")
    }.map { (name: $0.key.string, value: $0.value) }
    if isCrawl, !headers.contains(where: { $0.name.lowercased() == "user-agent" }) {
      headers.append(("User-Agent", .string(CrawlArgument.userAgent)))
    }
    let overrides = JSONValue.object { task in
      task.object("args") { args in
        if !headers.isEmpty { args.object("headers") { for (name, value) in headers { $0.member(name, value) } } }
        args.member("proxy", ifPresent: arguments?["proxy"])
        args.member(CheckSet.argument, ifPresent: arguments?[CheckSet.argument])
      }
    }
    let defaults = JSONValue.object { $0.member("timeout_s", jobOverrides?["timeout_s"] ?? defaultTimeout) }
    return TaskLayers(defaults: defaults, overrides: overrides).applied(to: flow)
  }

  /// Whether the flow verifies the login itself, with an `assert` or `ok_if`.
  private var hasOwnCheck: Bool { [#""assert""#, #""ok_if""#].contains(where: task.text.contains) }

  /// The job's secrets with a dummy value for the cookies, so that the tasks can be validated before the login.
  func placeholderSecrets() throws(Failure) -> Secrets {
    try Self.adding([Self.secretName: Secrets.dummyValue], to: secrets)
  }

  /// A session without cookies, for a job that sends no requests and only reads its cache. Such a job needs only
  /// `account`, which selects the cache entries.
  var withoutSession: LoginCookies {
    LoginCookies(
      cookies: [], account: account, formURLs: [], landingURL: nil, landingOpensAgain: false, hasFormEverywhere: false)
  }

  /// Runs the login flow and returns its cookies.
  ///
  /// - Parameter needsSessionCheckPage: true if the job may count a 404 as a success. Such a job cannot notice a lost
  ///   login from its own responses, so it needs a page that is known to work while logged in (the landing page).
  func logIn(
    needsSessionCheckPage: Bool, on loop: EventLoop,
    warnings allWarnings: inout WarningCounts
  )
    async throws(Failure)
    -> LoginCookies
  {
    func failure(_ cause: String) -> Failure {
      Failure(
        "the login failed, so the job did not start: \(Table.printable(secrets.mask.text(cause, mayBeTruncated: true)))"
      )
    }
    let outcome: LoginRun.Outcome
    do {
      outcome = try await LoginRun(on: loop).run(
        task, as: account, secrets: secrets, checksLanding: needsSessionCheckPage && !ignoresLoginPageCheck,
        targets: targets)
    } catch let error
      as TaskFailure
    {
      var message = RedactedTask(task).redactor.text(error.message)
      if error.isForbiddenTarget {
        message += "; the login runs in this command, so pass the flag to it"
      } else if error.answer?.status == 404 {
        message += "; if only the page after the login is missing, post the form's hidden fields too, such as next"
      }
      throw failure(message)
    } catch { throw Failure("interrupted during the login; the job did not start", status: .interrupted) }
    let login = outcome.cookies
    var warnings = outcome.warnings
    // The verdict says whether the site appears to have accepted the login form. A rejection is only a warning if the
    // user has disabled that check. An uncertain verdict is not reported if the flow verifies the login itself.
    switch outcome.verdict {
    case .rejected(let rejection) where !ignoresLoginFormCheck: throw failure(rejection.message)
    case _ where login.cookies.isEmpty: throw failure("the site set no cookie; check the user name and the password")
    case .rejected(let rejection): warnings.add(.check(.loginForm), secrets.mask.text(rejection.cause))
    case .doubtful(let reason) where !hasOwnCheck: warnings.add(.check(.loginForm), secrets.mask.text(reason))
    case .doubtful, .accepted: break
    }
    for warning in warnings.all {
      let text = Table.printable("--login: \(warning.message.replacing("--ok-if", with: "ok_if in its step"))")
      Terminal.say("warning: \(text)")
      allWarnings.add(code: warning.code, text)
    }
    return login
  }

  /// The secrets for the job's batches, without any that only the login uses, such as the password. Each token-like
  /// cookie also becomes a separate secret, so that it is masked wherever a page repeats it, and links that contain it
  /// still work.
  ///
  /// - Parameter used: the names of the secrets that the job's tasks use.
  func secrets(with login: LoginCookies, for tasks: JobInput, used: Set<String>) throws -> Secrets {
    let jobSecrets = secrets.removing(Secrets.names(usedIn: task.bytes).subtracting(used))
    var values = [Self.secretName: login.text]
    for cookie in login.tokens where values.count + jobSecrets.names.count < Secrets.maximumCount {
      // A value that the user has written into a URL is not a secret.
      guard try !tasks.hasURL(containing: Array(cookie.value)) else { continue }
      let isCredential = LoginCookies.isCredential(name: cookie.name, value: cookie.value)
      guard isCredential || template.firstMatch(of: Array(cookie.value)) == nil else { continue }
      // Derive the secret's name from the cookie's identity, so that it is the same for every login.
      let key = OnceKey(Array(cookie.name) + [0] + cookie.domain + cookie.path)
      values["\(Self.secretName)_\(String(key.hash >> 32, radix: 16))"] = String(decoding: cookie.value, as: UTF8.self)
    }
    return try Self.adding(values, to: jobSecrets)
  }

  private static func adding(_ values: [String: String], to secrets: Secrets) throws(Failure) -> Secrets {
    do { return try secrets.merging(Secrets(values)) } catch {
      throw Failure("the cookies of --login do not fit: \(error.message)")
    }
  }
}
