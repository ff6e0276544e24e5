internal import Net

/// The base URL of an S3 bucket or of AWS STS, resolved by the same rules as in the AWS SDKs.
struct AWSEndpoint: Sendable {
  /// The domains of the AWS partitions other than the commercial one, by region prefix. Dual-stack endpoints serve both
  /// IPv4 and IPv6.
  private static let partitions: [(prefix: String, domain: String, dualStack: String)] = [
    ("cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"),
    ("eusc-", "amazonaws.eu", "api.amazonwebservices.eu"), ("us-iso-", "c2s.ic.gov", "api.aws.ic.gov"),
    ("us-isob-", "sc2s.sgov.gov", "api.aws.scloud"), ("eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"),
    ("us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"),
  ]

  private(set) var scheme = "https"
  /// The host, including the port if there is one.
  private(set) var host: String
  /// Percent-encoded, and without a trailing slash.
  private(set) var path = ""

  var url: String { "\(scheme)://\(host)\(path)" }

  static func bucket(_ name: String, in region: String, _ settings: AWSSettings) throws(StoreSetupError) -> AWSEndpoint
  {
    let custom = try settings.endpointURL(of: "s3").map(parse)
    var endpoint = custom ?? AWSEndpoint(host: s3Host(in: region, isBucketDNSLabel: isLabel(name[...]), settings))
    let style = settings["s3.addressing_style"]
    // Each label that the bucket name adds to the host must be valid. With HTTPS, the whole name must be a single
    // label, because a wildcard certificate does not cover a bucket name with dots.
    let labels = endpoint.scheme == "http" ? name.split(separator: ".") : [name[...]]
    // Put the bucket in the host name (virtual-hosted style) if that is configured, or by default for AWS's own
    // endpoints. In all other cases, the bucket goes in the path.
    if style == "virtual" || style != "path" && custom == nil, labels.allSatisfy(isLabel), !endpoint.isIPAddress {
      endpoint.host = "\(name).\(endpoint.host)"
    } else {
      endpoint.path += "/\(name)"
    }
    return endpoint
  }

  static func sts(_ settings: AWSSettings) throws(StoreSetupError) -> AWSEndpoint {
    if let url = try settings.endpointURL(of: "sts") { return try parse(url) }
    let region = settings.region
    let isDualStack = settings.isEnabled("use_dualstack_endpoint") == true
    // GovCloud's plain endpoints are its FIPS endpoints.
    let isFIPS = settings.isEnabled("use_fips_endpoint") == true && (isDualStack || !region.hasPrefix("us-gov-"))
    return AWSEndpoint(host: "sts\(isFIPS ? "-fips" : "").\(region).\(domain(of: region, isDualStack: isDualStack))")
  }

  private var isIPAddress: Bool { host.hasPrefix("[") || host.allSatisfy { $0.isNumber || $0 == "." || $0 == ":" } }

  private static func s3Host(in region: String, isBucketDNSLabel: Bool, _ settings: AWSSettings) -> String {
    let isDualStack = settings.isEnabled("s3.use_dualstack_endpoint") ?? settings.isEnabled("use_dualstack_endpoint")
    let stack = isDualStack == true ? ".dualstack" : ""
    let domain = domain(of: region, isDualStack: false)
    if settings.isEnabled("use_fips_endpoint") == true { return "s3-fips\(stack).\(region).\(domain)" }
    let isAccelerated =
      settings.isEnabled("s3.use_accelerate_endpoint") == true && isBucketDNSLabel
      && settings["s3.addressing_style"] != "path"
    return isAccelerated ? "s3-accelerate\(stack).\(domain)" : "s3\(stack).\(region).\(domain)"
  }

  private static func domain(of region: String, isDualStack: Bool) -> String {
    let partition = partitions.first { region.hasPrefix($0.prefix) }
    return isDualStack ? partition?.dualStack ?? "api.aws" : partition?.domain ?? "amazonaws.com"
  }

  /// Returns whether `name` is valid as a DNS label in the host of a virtual-hosted bucket.
  private static func isLabel(_ name: Substring) -> Bool {
    (3...63).contains(name.count) && name.first != "-" && name.last != "-"
      && name.allSatisfy { $0.isLowercase || $0.isNumber || $0 == "-" }
  }

  private static func parse(_ text: String) throws(StoreSetupError) -> AWSEndpoint {
    guard let url = try? WebURL(text), !url.text.contains(where: "@?#".contains) else {
      throw StoreSetupError("AWS_ENDPOINT_URL, or endpoint_url in ~/.aws, must be a URL such as https://host:port")
    }
    // The parts are the scheme with its colon, the host, and the path segments.
    let parts = url.text.split(separator: "/")
    return AWSEndpoint(
      scheme: String(parts[0].dropLast()), host: String(parts[1]), path: parts.dropFirst(2).map { "/" + $0 }.joined())
  }
}
