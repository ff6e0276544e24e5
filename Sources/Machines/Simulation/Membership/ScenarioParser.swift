import Swim

/// Parses the text of a membership scenario. `Scenario.language` documents the syntax.
extension Scenario {
  /// Parses `text`, ignoring empty lines and `#` comments.
  package init(name: String, text: String) throws(ScenarioError) {
    self.init(name: name, profile: .local.withNameReclaim, steps: [], end: .zero)
    origin = .inline(text)
    var line = 0
    for raw in text.split(separator: "\n", omittingEmptySubsequences: false) {
      line += 1
      let words = raw.prefix { $0 != "#" }.split(separator: " ").map(String.init)
      guard !words.isEmpty else { continue }
      guard try add(words, line) else {
        throw ScenarioError(
          line: line, reason: "`\(words.joined(separator: " "))` is no step; `ignareo help simulate` lists them")
      }
    }
    guard end > .zero else { throw ScenarioError(line: line, reason: "`until` with a time is missing") }
    // Sort by time, keeping simultaneous steps in the order of their lines.
    steps = steps.enumerated().sorted { ($0.element.time, $0.offset) < ($1.element.time, $1.offset) }.map(\.element)
  }

  /// Adds one line to the scenario. Returns false if the line is invalid.
  private mutating func add(_ words: [String], _ line: Int) throws(ScenarioError) -> Bool {
    switch (words[0], words.count) {
    case ("until", 2):
      guard let time = Self.duration(words[1]) else { return false }
      end = time
    case ("at", 3...), ("by", 3...):
      guard let time = Self.duration(words[1]), let action = Self.action(Array(words.dropFirst(2))) else {
        return false
      }
      steps.append(Step(time: time, action: action, text: words.dropFirst(2).joined(separator: " ")))
    case (let word, _) where Self.settingKeywords.contains(word): return applySetting(words)
    default:
      // A condition without a time, such as `loss 5%`, applies from the start.
      guard let action = Self.condition(words) else { return false }
      steps.append(Step(time: .zero, action: action, text: words.joined(separator: " ")))
    }
    return true
  }

  private static let settingKeywords: Set = [
    "profile", "lifeguard", "warm", "unchecked", "late", "members", "seed",
  ]

  /// Applies a line that configures the simulation instead of scheduling a step. Returns false if the line is invalid.
  private mutating func applySetting(_ words: [String]) -> Bool {
    switch (words[0], words.count) {
    case ("profile", 2):
      guard var profile = Self.profiles[words[1]] else { return false }
      profile.lifeguard = self.profile.lifeguard
      self.profile = profile
    case ("lifeguard", 2):
      return use(lifeguard: words[1])
    case ("warm", 1): isWarm = true
    case ("unchecked", 1): isChecked = false
    case ("late", 2):
      guard words[1] == "half" || Int(words[1]).map({ $0 > 0 }) == true else { return false }
      late = Int(words[1]).map { .allBut($0) } ?? .half
    case ("members", 2):
      guard let number = Int(words[1]), MembershipSimulation.sizes.contains(number) else { return false }
      members = number
    case ("seed", 2):
      guard let number = UInt64(words[1]) else { return false }
      seed = number
    default: return false
    }
    return true
  }

  /// Sets the mode of Lifeguard (SWIM's extensions for slow members). Returns false unless `name` is `off`, `paper`,
  /// `stalls` or `on`.
  package mutating func use(lifeguard name: String) -> Bool {
    guard let lifeguard = Self.lifeguards[name] else { return false }
    profile.lifeguard = lifeguard
    return true
  }

  static let profiles: [String: Swim.Configuration] = [
    "lan": .lan.withNameReclaim, "wan": .wan.withNameReclaim, "local": .local.withNameReclaim,
  ]
  static let lifeguards: [String: Swim.Lifeguard] = [
    "off": .none, "paper": .paper, "stalls": .stallCompensation, "on": .all,
  ]
}
