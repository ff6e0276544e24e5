package import HTML

/// The links of a page that the user has chosen to follow.
package struct LinkSelection: Sendable {
  let links: [PageLinks.Link]
  /// Nil if the page has no items.
  let itemsHash: UInt64?

  package init(links: [PageLinks.Link], itemsHash: UInt64?) { (self.links, self.itemsHash) = (links, itemsHash) }
}
