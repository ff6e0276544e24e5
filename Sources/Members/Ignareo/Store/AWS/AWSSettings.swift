internal import Flags
internal import Loop

/// The AWS configuration from the `AWS_*` environment variables and from the selected profile in `~/.aws`.
struct AWSSettings: Sendable {
  enum CredentialSource: Sendable {
    case keys(SignatureV4.Credentials)
    case webIdentity(WebIdentity)
    /// The profile's `credential_process` command, split into the program and its arguments.
    case process(words: [String])
  }

  let region: String
  /// The custom CA bundle as PEM text, if one is configured.
  let caBundle: String?
  /// Looks up an environment variable. An empty value counts as unset.
  private let variable: @Sendable (String) -> String?
  private let profileName: String
  /// The selected profile from the `credentials` file, followed by the same profile from the `config` file.
  private let profiles: [AWSProfile]
  /// The `[services]` section that the profile's `services` setting names.
  private let services: AWSProfile?

  /// Reads the configuration files, and therefore blocks.
  init(
    environment: @escaping @Sendable (String) -> String? = { FlagScanner.environment($0) },
    read: (_ path: String) -> [UInt8]? = { try? File.contents(at: $0) }
  ) throws(StoreSetupError) {
    let variable: @Sendable (String) -> String? = { environment($0).flatMap { $0.isEmpty ? nil : $0 } }
    func contents(_ path: String) -> [UInt8] {
      (path.hasPrefix("~/") ? variable("HOME").map { $0 + path.dropFirst() } : path).flatMap(read) ?? []
    }
    let name = variable("AWS_PROFILE") ?? variable("AWS_DEFAULT_PROFILE") ?? "default"
    let config = contents(variable("AWS_CONFIG_FILE") ?? "~/.aws/config")
    let shared = contents(variable("AWS_SHARED_CREDENTIALS_FILE") ?? "~/.aws/credentials")
    let profiles = [shared, config].map { AWSProfile(named: name, in: $0) }
    func setting(_ key: String) -> String? { profiles[0][key] ?? profiles[1][key] }
    self.variable = variable
    profileName = name
    self.profiles = profiles
    services = setting("services").map { AWSProfile(named: $0, kind: "services", in: config) }
    region = variable("AWS_REGION") ?? variable("AWS_DEFAULT_REGION") ?? setting("region") ?? "us-east-1"
    let bundle = variable("AWS_CA_BUNDLE") ?? setting("ca_bundle")
    caBundle = bundle.map { String(decoding: contents($0), as: UTF8.self) }
    if let bundle, caBundle == "" { throw StoreSetupError("cannot read the CA bundle \(bundle)") }
    guard Self.isRegion(region) else { throw StoreSetupError("'\(region)' is not an AWS region") }
  }

  /// Returns whether `text` is safe to use as a region, which becomes part of a host name.
  static func isRegion(_ text: String) -> Bool {
    !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
  }

  subscript(key: String) -> String? { profiles[0][key] ?? profiles[1][key] }

  /// Returns the value of a Boolean setting, or nil if the setting is absent.
  func isEnabled(_ key: String) -> Bool? { option(key).map { $0.lowercased() == "true" } }

  /// Returns the custom endpoint URL for a service, or nil if the default AWS endpoint applies.
  func endpointURL(of service: String) throws(StoreSetupError) -> String? {
    guard isEnabled("ignore_configured_endpoint_urls") != true else { return nil }
    // The last two candidates are the settings of awscli-plugin-endpoint, which boto3 ignores.
    let candidates = [
      variable("AWS_ENDPOINT_URL_\(service.uppercased())"), variable("AWS_ENDPOINT_URL"),
      services?["\(service).endpoint_url"], self["endpoint_url"], self["\(service).endpoint_url"],
      self["\(service)api.endpoint_url"],
    ]
    if let url = candidates.compactMap(\.self).first { return url }
    guard let name = self["services"], services?.isEmpty == true else { return nil }
    throw StoreSetupError("the AWS profile '\(profileName)' names [services \(name)]; add that to ~/.aws/config")
  }

  /// Returns the source of the credentials. Static keys from any location take precedence over other sources, so that a
  /// node that has such keys keeps its identity after an upgrade. The instance metadata service is never queried.
  func credentialSource() throws(StoreSetupError) -> CredentialSource {
    let candidates = [Self.keys { variable($0.uppercased()) }] + profiles.map { profile in Self.keys { profile[$0] } }
    if let keys = candidates.compactMap(\.self).first { return .keys(keys) }
    if let file = option("web_identity_token_file") {
      guard let role = option("role_arn") else {
        throw StoreSetupError("web identity needs a role: set AWS_ROLE_ARN, or role_arn in the AWS profile")
      }
      return .webIdentity(
        WebIdentity(
          tokenFile: file, role: role, session: option("role_session_name") ?? "ignareo",
          url: try AWSEndpoint.sts(self).url, caBundle: caBundle))
    }
    if let line = self["credential_process"] {
      guard let words = CommandWords.split(line), !words.isEmpty else {
        throw StoreSetupError("credential_process of the AWS profile '\(profileName)' has an unclosed quote or escape")
      }
      return .process(words: words)
    }
    if let key = ["role_arn", "sso_session", "sso_start_url", "login_session"].first(where: { self[$0] != nil }) {
      throw StoreSetupError(
        "S3 needs credentials, and \(key) in the profile '\(profileName)' is not supported: use another profile with "
          + "'credential_process = aws configure export-credentials --profile \(profileName)'")
    }
    throw StoreSetupError(
      "S3 needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add the profile '\(profileName)' to "
        + "~/.aws/credentials, with keys, credential_process or web_identity_token_file")
  }

  /// Returns a profile setting, unless the corresponding environment variable (`AWS_` plus the uppercased key)
  /// overrides it.
  private func option(_ key: String) -> String? { variable("AWS_\(key.uppercased())") ?? self[key] }

  private static func keys(_ setting: (String) -> String?) -> SignatureV4.Credentials? {
    guard let key = setting("aws_access_key_id"), let secret = setting("aws_secret_access_key") else { return nil }
    return SignatureV4.Credentials(key: key, secret: secret, token: setting("aws_session_token"))
  }
}
