package struct PageLinks: Sendable {
  package struct Link: Equatable, Sendable {
    package let href: String
    package let isNofollow: Bool
  }

  package let base: String?
  package let links: [Link]

  package init(_ utf8: [UInt8]) { (base, links) = (nil, []) }
}
