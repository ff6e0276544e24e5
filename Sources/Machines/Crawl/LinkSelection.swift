package import HTML

/// The links of a page that the user has chosen to follow.
package struct LinkSelection: Sendable {
  let links: [PageLinks.Link]
  /// A hash of the items (records) that the task's `each` selector has extracted. Nil if the page has none.
  let itemsHash: UInt64?

  package init(links: [PageLinks.Link], itemsHash: UInt64?) {
    self.links = links
    self.itemsHash = itemsHash
  }
}
