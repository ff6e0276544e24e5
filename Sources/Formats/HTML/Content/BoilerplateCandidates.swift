/// The elements of a page that may be boilerplate (navigation, ads and so on), and the rules by which
/// `ContentExtractor` removes them. A candidate is an element that has a signal and is inside the main landmark. A
/// signal (`BoilerplateSignal`) is evidence in the markup, such as a `hidden` attribute or the class `sidebar`. The
/// main landmark is the page's `main` element, or the whole page if it has none.
///
/// A signal is ignored on a page where it would remove much of the text. For example, on a restaurant's site the
/// elements with the class `menu` are the content. "Prose" is text in blocks of at least a sentence or two.
///
/// Elements are identified by their index in the outline (`PageOutline`), a list of the page's visible elements in
/// document order with statistics of their text. `root` is the index of the element whose descendants are searched.
struct BoilerplateCandidates {
  /// The maximum fractions of the landmark's text that the candidates with one signal may hold together. `widgets`
  /// applies to the signals for small elements, and `region` to the others. `region` also limits any single candidate.
  private enum Threshold {
    static let region = 0.5
    static let widgets = 0.3
  }

  /// A size in bytes with two uses:
  /// - An element with more prose than this is too large to be a component such as a widget.
  /// - Up to this much text may be removed regardless of `Threshold`, if none of it is prose.
  private static let smallTextBytes = 300

  /// The boilerplate signal of each element, by its index in the `PageOutline`.
  private var signals: [BoilerplateSignal?]
  /// The landmark's statistics before any candidate was removed.
  private let total: PageOutline.ContentStatistics
  /// The signals that would remove too much of this page.
  private var ignored: Set<BoilerplateSignal> = []

  init(_ signals: [BoilerplateSignal?], in outline: PageOutline, root: Int) {
    // Collapsible panels, such as accordions, only look like boilerplate, so their signals are cleared.
    self.signals = Panels.clearing(signals, in: outline, root: root)
    total = outline[root].stats
    var sums: [BoilerplateSignal: (text: Int, prose: Int)] = [:]
    for index in all(in: outline, root: root) {
      guard let signal = self.signals[index] else { continue }
      let sum = sums[signal] ?? (0, 0)
      let stats = outline[index].stats
      sums[signal] = (sum.text + stats.text, sum.prose + stats.prose)
    }
    for (signal, sum) in sums
    where isTooMuchToRemove(
      sum.text, prose: sum.prose, fraction: signal.isForSmallElements ? Threshold.widgets : Threshold.region)
    {
      ignored.insert(signal)
    }
  }

  /// Returns the outline indexes of the outermost removable candidates.
  func all(in outline: PageOutline, root: Int) -> [Int] { find(in: outline, root: root) { _ in false } }

  /// Returns the outline indexes of the outermost candidates that are confirmed as boilerplate. The caller first
  /// removes the result of `all` to locate the main text, and passes the extent of that text as `text`.
  ///
  /// A candidate within the main text is kept if its class or ID is the only evidence against it. Such candidates
  /// outside the main text are kept too if they have the same class as a kept one. For example, in a list of events the
  /// first date precedes the main text, but it is content like the other dates.
  func confirmed(in outline: PageOutline, root: Int, text: TextExtent) -> [Int] {
    var classes: Set<ArraySlice<UInt8>> = []
    func classAttribute(_ index: Int) -> ArraySlice<UInt8>? {
      outline.document.attribute(.class, of: outline[index].node)
    }
    func hasOnlyNameSignal(_ index: Int) -> Bool {
      guard let signal = signals[index], signal.isNameBased else { return false }
      return !signal.isConfirmed(byIDOf: outline[index].node, in: outline.document)
        && !isInteractive(index, in: outline)
    }
    func isInText(_ index: Int) -> Bool {
      text.surrounds(index, proseOnly: signals[index] != .widget && outline[index].stats.prose > 0)
    }
    _ = find(in: outline, root: root) { index in
      guard isInText(index), hasOnlyNameSignal(index) else { return false }
      if let classAttribute = classAttribute(index) { classes.insert(classAttribute) }
      return true
    }
    return find(in: outline, root: root) { index in
      hasOnlyNameSignal(index) && (isInText(index) || classAttribute(index).map(classes.contains) == true)
    }
  }

  /// Returns whether the element is for interaction rather than for reading.
  private func isInteractive(_ index: Int, in outline: PageOutline) -> Bool {
    let element = outline[index]
    let stats = outline[index].stats
    // Inside a link, such as a clickable card, all text is link text, so only the controls are evidence.
    guard !outline[element.parent].isInLink else { return stats.isMostlyControls }
    guard stats.text > 0 else { return stats.pictures == 0 }
    return stats.isMostlyLinksOrControls || element.hasTextField && stats.prose <= Self.smallTextBytes
  }

  /// Returns the outline indexes of the outermost removable candidates for which `isKept` returns false.
  private func find(in outline: PageOutline, root: Int, keeping isKept: (Int) -> Bool) -> [Int] {
    var found = [Int]()
    var tableEnd = 0
    outline.search(in: root) { index in
      if let signal = signals[index], !ignored.contains(signal),
        isRemovable(outline[index], for: signal, isInTable: index < tableEnd, in: outline), !isKept(index)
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
    _ element: PageOutline.Element, for signal: BoilerplateSignal, isInTable: Bool, in outline: PageOutline
  ) -> Bool {
    let stats = element.stats
    // `ContentExtractor` handles elements that are declared boilerplate, such as `nav`, itself. An element is protected
    // if it contains a code block, a formula or the only `h1`.
    guard signal != .declared, !stats.isProtected(in: total),
      !isTooMuchToRemove(stats.nonLinkText, prose: stats.prose, fraction: Threshold.region)
    else { return false }
    if signal.isForSmallElements, stats.prose > Self.smallTextBytes { return false }
    // A visible candidate in a data table or in a sentence is kept, because a date or an author's name is content
    // there. Up to 3 bytes of surrounding text count as a separator rather than a sentence.
    let isInSentence = !element.role.isBlock && max(outline[element.parent].ownText, outline[element.block].ownText) > 3
    return signal == .hidden || !isInTable && !isInSentence
  }

  private func isTooMuchToRemove(_ text: Int, prose: Int, fraction: Double) -> Bool {
    Double(text) > fraction * Double(total.text) && (prose > 0 || text > Self.smallTextBytes)
  }
}
