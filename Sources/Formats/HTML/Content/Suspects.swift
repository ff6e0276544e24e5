/// The elements of a page's main landmark that look like boilerplate, and the rules for removing them.
///
/// A signal is ignored on a page where it would remove much of the text: on a restaurant's site, the menu is the
/// content.
struct Suspects {
  /// The maximum fractions of the landmark's text that one signal may remove.
  private enum Share {
    static let region = 0.5
    static let widgets = 0.3
  }

  /// The maximum amount of prose in a widget, in bytes. A signal may also always remove this much text that is not
  /// prose.
  private static let smallText = 300

  /// The boilerplate signal of each element, by outline index.
  private var signs: [Boilerplate?]
  /// The landmark's statistics before any suspect was removed.
  private let total: PageOutline.Amounts
  private var ignored: Set<Boilerplate> = []

  init(_ signs: [Boilerplate?], in outline: PageOutline, root: Int) {
    (self.signs, total) = (Panels.clearing(signs, in: outline, root: root), outline[root].amounts)
    var sums: [Boilerplate: (text: Int, prose: Int)] = [:]
    for index in all(in: outline, root: root) {
      guard let sign = self.signs[index] else { continue }
      let (sum, own) = (sums[sign] ?? (0, 0), outline[index].amounts)
      sums[sign] = (sum.text + own.text, sum.prose + own.prose)
    }
    for (sign, sum) in sums where isMuch(sum.text, prose: sum.prose, share: sign.isSmall ? Share.widgets : Share.region)
    {
      ignored.insert(sign)
    }
  }

  /// Returns the outline indexes of the outermost suspects.
  func all(in outline: PageOutline, root: Int) -> [Int] { find(in: outline, root: root) { _ in false } }

  /// Returns the outermost suspects, except those within the main text whose only signal is a class or an ID. Other
  /// elements of the same class are kept with them, since the first date in a list of events precedes all of its text.
  func confirmed(in outline: PageOutline, root: Int, text: TextExtent) -> [Int] {
    var classes: Set<ArraySlice<UInt8>> = []
    func name(_ index: Int) -> ArraySlice<UInt8>? { outline.document.attribute(.class, of: outline[index].node) }
    func isOnlyNamed(_ index: Int) -> Bool {
      guard let sign = signs[index], sign.isName else { return false }
      return !sign.isConfirmed(byIDOf: outline[index].node, in: outline.document) && !isOperated(index, in: outline)
    }
    func isInText(_ index: Int) -> Bool {
      text.surrounds(index, isLong: signs[index] != .widget && outline[index].amounts.prose > 0)
    }
    _ = find(in: outline, root: root) { index in
      guard isInText(index), isOnlyNamed(index) else { return false }
      if let name = name(index) { classes.insert(name) }
      return true
    }
    return find(in: outline, root: root) { index in
      isOnlyNamed(index) && (isInText(index) || name(index).map(classes.contains) == true)
    }
  }

  /// Returns whether the element is for interaction rather than for reading.
  private func isOperated(_ index: Int, in outline: PageOutline) -> Bool {
    let (element, own) = (outline[index], outline[index].amounts)
    // In a linked card, everything is the text of a link.
    guard !outline[element.parent].isInLink else { return own.isMostlyControls }
    guard own.text > 0 else { return own.pictures == 0 }
    return own.isMostlyLinksOrControls || element.hasTextField && own.prose <= Self.smallText
  }

  private func find(in outline: PageOutline, root: Int, keeping isKept: (Int) -> Bool) -> [Int] {
    var (found, tableEnd) = ([Int](), 0)
    outline.search(in: root) { index in
      if let sign = signs[index], !ignored.contains(sign),
        isRemovable(outline[index], for: sign, isInTable: index < tableEnd, in: outline), !isKept(index)
      {
        found.append(index)
        return false
      }
      if outline[index].isDataTable { tableEnd = max(tableEnd, outline[index].end) }
      return true
    }
    return found
  }

  private func isRemovable(
    _ element: PageOutline.Element, for sign: Boilerplate, isInTable: Bool, in outline: PageOutline
  ) -> Bool {
    let own = element.amounts
    guard sign != .declared, !own.isProtected(in: total), !isMuch(own.plainText, prose: own.prose, share: Share.region)
    else { return false }
    if sign.isSmall, own.prose > Self.smallText { return false }
    // A date or an author may be a table's data, or part of a sentence.
    let isInSentence = !element.role.isBlock && max(outline[element.parent].ownText, outline[element.block].ownText) > 3
    return sign == .hidden || !isInTable && !isInSentence
  }

  private func isMuch(_ text: Int, prose: Int, share: Double) -> Bool {
    Double(text) > share * Double(total.text) && (prose > 0 || text > Self.smallText)
  }
}
