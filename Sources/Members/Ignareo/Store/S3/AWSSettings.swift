internal import Flags
internal import Loop

/// What the environment and the files in `~/.aws` say about S3. Instance metadata is never asked.
struct AWSSettings: Sendable {
  var credentials: SignatureV4.Credentials
  var region: String
  /// Nil for AWS itself.
  let endpoint: String?
  /// PEM text.
  let authorities: String?

  /// Reads files, so it blocks.
  init() throws(StoreSetupError) {
    let name = Self.variable("AWS_PROFILE") ?? "default"
    let shared = Self.profile(name, "AWS_SHARED_CREDENTIALS_FILE", or: "credentials")
    let config = Self.profile(name, "AWS_CONFIG_FILE", or: "config")
    guard
      let found = Self.credentials({ Self.variable($0.uppercased()) }) ?? Self.credentials({ shared[$0] })
        ?? Self.credentials({ config[$0] })
    else {
      throw StoreSetupError(
        "S3 needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or add the profile '\(name)' to "
          + "~/.aws/credentials")
    }
    credentials = found
    region = Self.variable("AWS_REGION") ?? Self.variable("AWS_DEFAULT_REGION") ?? config["region"] ?? "us-east-1"
    endpoint = Self.variable("AWS_ENDPOINT_URL_S3") ?? Self.variable("AWS_ENDPOINT_URL") ?? config["endpoint_url"]
    let bundle = Self.variable("AWS_CA_BUNDLE") ?? config["ca_bundle"]
    authorities = bundle.map(KernelFile.text(at:))
    if let bundle, authorities == "" { throw StoreSetupError("cannot read the CA bundle \(bundle)") }
    guard Self.isRegion(region) else { throw StoreSetupError("'\(region)' is not an AWS region") }
  }

  /// A region becomes part of a host name.
  static func isRegion(_ text: String) -> Bool {
    !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
  }

  private static func credentials(_ setting: (String) -> String?) -> SignatureV4.Credentials? {
    guard let key = setting("aws_access_key_id"), let secret = setting("aws_secret_access_key") else { return nil }
    return SignatureV4.Credentials(key: key, secret: secret, token: setting("aws_session_token"))
  }

  private static func profile(_ name: String, _ pathVariable: String, or file: String) -> AWSProfile {
    let path = variable(pathVariable) ?? variable("HOME").map { "\($0)/.aws/\(file)" }
    return AWSProfile(named: name, in: path.flatMap { KernelFile.bytes(at: $0) } ?? [])
  }

  private static func variable(_ name: String) -> String? {
    FlagScanner.environment(name).flatMap { $0.isEmpty ? nil : $0 }
  }
}
