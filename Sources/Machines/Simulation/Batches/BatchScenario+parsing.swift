import Messages

/// The parser for the text form of a batch simulation scenario. `language` describes the syntax.
extension BatchScenario {
  /// Parses a scenario's text. Empty lines and everything after a `#` are ignored.
  package init(name: String, text: String) throws(ScenarioError) {
    self.init(name: name, steps: [], end: .zero)
    var lineNumber = 0
    for raw in text.split(separator: "\n", omittingEmptySubsequences: false) {
      lineNumber += 1
      let words = raw.prefix { $0 != "#" }.split(separator: " ").map(String.init)
      guard !words.isEmpty else { continue }
      guard add(words) else {
        throw ScenarioError(
          line: lineNumber, reason: "`\(words.joined(separator: " "))` is no step; `ignareo help simulate` lists all")
      }
    }
    guard end > .zero else { throw ScenarioError(line: lineNumber, reason: "`until` with a time is missing") }
    // Sort by time. Steps with the same time keep their order.
    steps = steps.enumerated().sorted { ($0.element.time, $0.offset) < ($1.element.time, $1.offset) }.map(\.element)
  }

  /// Applies one line of the text. Returns false if the line is invalid.
  private mutating func add(_ words: [String]) -> Bool {
    switch (words[0], words.count) {
    case ("until", 2):
      guard let time = Scenario.duration(words[1]) else { return false }
      end = time
      return true
    case ("coordinators", 2):
      guard let count = Int(words[1]), Self.coordinatorCounts ~= count else { return false }
      coordinators = count
      return true
    case ("fleet", 3):
      guard let nodes = Int(words[1]), let capacity = Int(words[2]), BatchSimulation.sizes ~= nodes,
        1...BatchSimulation.maxTasksPerBatch ~= capacity
      else { return false }
      fleet = (nodes, capacity)
      return true
    case ("throughput", 2):
      throughput = Self.limit(words[1])?.ratePerSecond
      return throughput != nil
    case ("repeats", 2):
      forbidsRepeats = words[1] == "none"
      return forbidsRepeats
    case ("at", 3...):
      guard let time = Scenario.duration(words[1]) else { return false }
      return add(Array(words.dropFirst(2)), at: time)
    // Any other line must be a background condition, which applies from the start.
    default:
      guard Self.condition(words) != nil else { return false }
      return add(words, at: .zero)
    }
  }

  /// Appends the step that `words` describe. Returns false if they are not a valid step.
  private mutating func add(_ words: [String], at time: Duration) -> Bool {
    guard let action = Self.action(words) else { return false }
    steps.append(Step(time: time, action: action, text: words.joined(separator: " ")))
    return true
  }

  /// Parses the words that follow `at <time>`. Returns nil if they are not a valid step.
  static func action(_ words: [String]) -> Action? {
    if let action = condition(words) { return action }
    switch (words[0], words.count) {
    case ("submit", 2):
      return Int(words[1]).flatMap { 1...BatchSimulation.maxTasksPerBatch ~= $0 ? .submit(tasks: $0) : nil }
    case ("produce", 2):
      return Int(words[1]).flatMap { 1...BatchSimulation.maxTasksPerBatch ~= $0 ? .produce(tasks: $0) : nil }
    // `join` submits a batch that creates its tasks from pools (named lists of inputs).
    case ("join", 2):
      return Int(words[1]).flatMap { 1...BatchSimulation.maxTasksPerBatch ~= $0 ? .join(items: $0) : nil }
    case ("crawl", 2):
      return Int(words[1]).flatMap { 1...BatchSimulation.maxTasksPerBatch ~= $0 ? .crawl(pages: $0) : nil }
    case ("fetch", 3), ("post", 3):
      guard let tasks = Int(words[1]), 1...BatchSimulation.maxTasksPerBatch ~= tasks else { return nil }
      return limit(words[2]).map { words[0] == "fetch" ? .fetch(tasks: tasks, $0) : .post(tasks: tasks, $0) }
    // `sweep` submits GETs and POSTs that are spread over new hosts.
    case ("sweep", 3), ("download", 3):
      let sizes = 1...BatchSimulation.maxTasksPerBatch
      guard let tasks = Int(words[1]), let hosts = Int(words[2]), sizes ~= tasks, sizes ~= hosts else { return nil }
      return words[0] == "sweep" ? .sweep(tasks: tasks, hosts: hosts) : .download(tasks: tasks, hosts: hosts)
    case ("work", 3), ("transfer", 3):
      guard let tasks = Int(words[1]), 1...BatchSimulation.maxTasksPerBatch ~= tasks else { return nil }
      return Scenario.duration(words[2]).map {
        words[0] == "work" ? .work(tasks: tasks, each: $0) : .transfer(tasks: tasks, each: $0)
      }
    case ("stall", 3):
      guard let length = Scenario.duration(words[2]) else { return nil }
      return Scenario.reference(words[1]).map { .stall($0, length) }
    case ("cancel", 2): return Int(words[1]).flatMap { $0 >= 0 ? .cancel(batch: $0) : nil }
    case ("pause", 2): return Int(words[1]).flatMap { $0 >= 0 ? .pause(batch: $0, true) : nil }
    case ("resume", 2): return Int(words[1]).flatMap { $0 >= 0 ? .pause(batch: $0, false) : nil }
    // Without a number, these steps apply to the first coordinator.
    case ("kill", 1), ("power", 1), ("start", 1): return action(words + ["0"])
    case ("kill", 2): return coordinator(words[1]).map { .kill(coordinator: $0) }
    case ("power", 2): return coordinator(words[1]).map { .power(coordinator: $0) }
    case ("start", 2): return coordinator(words[1]).map { .start(coordinator: $0) }
    // `star` cuts all links between nodes. `full` fills the coordinators' disks, and `room` frees them again.
    case ("star", 1): return .star
    case ("full", 1): return .full(true)
    case ("room", 1): return .full(false)
    case (_, 2): return Scenario.reference(words[1]).flatMap { action(words[0], on: $0) }
    default: return nil
    }
  }

  /// Parses a limit in the syntax of `--limit`: a rate (`5/s`), a concurrency (`2`), `auto`, or a comma-separated
  /// combination.
  private static func limit(_ word: String) -> TaskLimit? {
    var limit = TaskLimit()
    for part in word.split(separator: ",", omittingEmptySubsequences: false) {
      if part == "auto" {
        limit.isAuto = true
      } else if part.hasSuffix("/s"), let rate = Double(part.dropLast(2)), 0.001...1e6 ~= rate {
        limit.ratePerSecond = rate
      } else if let concurrency = Int(part), concurrency > 0 {
        limit.concurrency = concurrency
      } else {
        return nil
      }
    }
    return limit
  }

  /// Parses a coordinator's index, which counts from 0.
  private static func coordinator(_ word: String) -> Int? {
    Int(word).flatMap { 0..<coordinatorCounts.upperBound ~= $0 ? $0 : nil }
  }

  /// Parses a step that acts on one node, such as `crash`.
  private static func action(_ word: String, on node: NodeReference) -> Action? {
    switch word {
    case "crash": .crash(node)
    case "restart": .restart(node)
    case "partition": .partition(node)
    case "heal": .heal(node)
    case "mute": .mute(node)
    case "slow": .slow(node, true)
    case "fast": .slow(node, false)
    case "refuse": .refuse(node, true)
    case "accept": .refuse(node, false)
    case "break": .defect(node, .noRoute)
    case "hang": .defect(node, .hangs)
    case "fill": .defect(node, .fullStore)
    case "fail": .defect(node, .failsWork)
    case "repair": .defect(node, nil)
    case "suspect": .suspect(node)
    case "drain": .drain(node)
    default: nil
    }
  }

  /// Parses a background condition: a latency range, the clock drift, or the probability of a random fault.
  private static func condition(_ words: [String]) -> Action? {
    switch (words[0], words.count) {
    case ("latency", 3): return Scenario.range(words).map { .latency($0) }
    case ("sync", 3): return Scenario.range(words).map { .sync($0) }
    case ("drift", 2): return Scenario.percentage(words[1]).flatMap { $0 <= 0.5 ? .drift($0) : nil }
    case (let word, 2):
      guard let chance = Chance(rawValue: word), let share = Scenario.percentage(words[1]) else { return nil }
      return .chance(chance, share)
    default: return nil
    }
  }
}
