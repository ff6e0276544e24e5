/// The built-in scenarios of the batch simulation. `BatchScenario.language` describes the syntax of their texts.
extension BatchScenario {
  /// The scenario names that the command line accepts.
  package static let names = texts.map(\.name) + Churn.all.map(\.name) + ["chaos"]

  /// Returns the built-in scenario with this name. The seed determines the faults of `chaos`, and the nodes that a
  /// `Churn` scenario replaces.
  package static func named(_ name: String, seed: UInt64) -> BatchScenario? {
    if name == "chaos" { return chaos(seed: seed) }
    let churn = Churn.all.first { $0.name == name }?.text(seed: seed)
    guard let text = churn ?? texts.first(where: { $0.name == name })?.text else { return nil }
    do throws(ScenarioError) {
      return try BatchScenario(name: name, text: text)
    } catch {
      preconditionFailure("the built-in scenario \(name) is malformed, \(error)")
    }
  }

  /// The four batches that most scenarios start with.
  private static let submissions = "at 0.1s submit 60\nat 0.5s submit 30\nat 1s submit 60\nat 2s submit 10\n"

  private static let texts: [(name: String, text: String)] = [
    ("calm", submissions + "until 5s"),
    (
      "crash",
      submissions + "at 0.6s crash a\nat 2.2s crash b\nat 4s restart a\nat 9s crash a\nat 9.1s restart a\nuntil 12s"
    ),
    (
      "coordinator",
      submissions
        + "unanswered 30%\nrenamed 50%\nat 0.13s kill\nat 0.3s start\nat 0.7s kill\nat 1.5s start\n"
        + "at 2.1s power\nat 2.5s start\nat 4s power\nat 5s start\nuntil 6s"
    ),
    (
      "power",
      submissions + "sync 5ms 60ms\nat 0.16s power\nat 0.2s start\nat 0.64s power\nat 0.7s start\nat 1.1s kill\n"
        + "at 1.2s start\nat 1.25s power\nat 1.3s start\nat 3s power\nat 3.1s start\nuntil 6s"
    ),
    (
      "partition",
      submissions + "at 0.6s partition a\nat 1.2s heal a\nat 2s partition a\nat 2s partition b\nat 30s heal a\n"
        + "at 30s submit 40\nat 31s heal b\nuntil 40s"
    ),
    (
      "outages",
      submissions + "at 0s slow 0\nat 0.6s partition 0\nat 0.6s partition a\nat 12s heal a\nat 50s heal 0\n"
        + "at 70s submit 60\nat 70s fetch 60 5/s,3\nat 70.5s partition 0\nat 100s heal 0\nat 120s submit 60\n"
        + "at 120.5s partition 0\nat 200s heal 0\nuntil 201s"
    ),
    ("reboot", submissions + "at 0s slow 0\nat 1.2s power\nat 600s start\nuntil 601s"),
    (
      "long-outages",
      "fleet 3 4\nat 1s transfer 12 150s\nat 5s kill\nat 130s start\nat 200s transfer 12 400s\nat 205s partition a\n"
        + "at 320s heal a\nat 700s transfer 12 150s\nat 705s kill\nat 710s partition b\nat 715s start\n"
        + "at 1200s heal b\nuntil 1201s"
    ),
    (
      "full-disk",
      submissions + "at 0.6s full\nat 4s room\nat 4.5s submit 60\nat 4.6s full\nat 5s power\nat 6s start\n"
        + "at 7s room\nuntil 9s"
    ),
    (
      "side-by-side",
      "coordinators 3\n" + submissions + "at 0.52s submit 70\nat 0.7s kill 1\nat 1.2s crash a\nat 1.4s start 1\n"
        + "at 2.1s power 2\nat 2.4s start 2\nat 3s restart a\nat 3s submit 70\nat 3.1s submit 70\nuntil 6s"
    ),
    (
      "producers",
      "sync 5ms 60ms\nat 0.1s produce 120\nat 0.1s produce 60\nat 0.15s produce 60\nat 0.25s pause 0\n"
        + "at 0.3s cancel 1\nat 0.35s resume 0\nat 0.4s kill\nat 0.5s start\nat 2s produce 120\nat 2.3s full\n"
        + "at 2.8s room\nat 4s produce 120\nat 4.3s crash a\nat 4.5s power\nat 4.7s start\nat 6s restart a\nuntil 8s"
    ),
    (
      "pools",
      "at 0.1s join 60\nat 0.2s join 40\nat 0.3s submit 30\nat 0.4s join 60\nat 0.7s kill\nat 1.2s start\n"
        + "at 1.5s crash a\nat 1.6s power\nat 1.9s start\nat 2.5s cancel 1\nat 3s restart a\nat 3.2s kill\n"
        + "at 3.4s start\nuntil 6s"
    ),
    (
      "crawl",
      "straggles 4%\ndoubles 5%\nbreaks 5%\nat 0.1s crawl 60\nat 0.2s crawl 40\nat 0.3s crawl 60\nat 0.5s kill\n"
        + "at 0.7s start\nat 1s crash a\nat 1.1s full\nat 1.8s room\nat 2s power\nat 2.2s start\nat 2.5s cancel 1\n"
        + "at 3s restart a\nat 3.2s power\nat 3.4s start\nuntil 6s"
    ),
    ("poison", "poison 2%\n" + submissions + "until 30s"),
    ("late-poison", "fleet 5 50\npoison 1%\nat 1s work 100 8s\nat 1s work 50 12s\nuntil 200s"),
    ("slow", submissions + "straggles 4%\nat 0.2s slow a\nat 1.5s slow b\nat 6s fast a\nuntil 10s"),
    (
      "cancel",
      submissions + "at 0.11s cancel 0\nat 0.55s cancel 1\nat 0.56s partition a\nat 1.3s cancel 2\nat 1.32s kill\n"
        + "at 2s start\nat 2.005s cancel 3\nat 3s heal a\nuntil 6s"
    ),
    (
      "network",
      submissions + "breaks 15%\nrefuses 10%\nunreached 10%\ngarbles 4%\ndoubles 10%\nlate 30%\npartial 10%\n"
        + "latency 1ms 60ms\nuntil 8s"
    ),
    (
      "drain",
      submissions + "at 0.6s drain a\nat 0.7s refuse b\nat 1.4s suspect b\nat 2s accept b\nat 5s restart a\nuntil 8s"
    ),
    (
      "limits",
      "lookups 10%\nat 0.1s fetch 50 10/s\nat 0.2s fetch 40 9/s,3\nat 1s stall a 2s\nat 2s slow b\nat 3s kill\n"
        + "at 3.1s start\nat 4s crash a\nat 4.5s restart a\nat 5s partition b\nat 7s heal b\nat 8s fast b\nuntil 12s"
    ),
    (
      "broken-node",
      "at 3s sweep 40 1\nat 3.1s break a\nat 3.2s sweep 30 1\nat 4s sweep 60 30\nat 8s sweep 60 60\n"
        + "at 11s sweep 30 30\nat 12s repair a\nat 45s sweep 20 1\nat 47s sweep 60 60\n"
        + "at 50s sweep 40 1\nat 50.05s hang a\nat 50.1s fetch 12 10/s,2\nat 50.5s sweep 30 15\n"
        + "at 60s fill a\nat 60s download 30 15\nat 62s download 12 12\nat 66s repair a\nat 68s sweep 9 9\n"
        + "at 70s hang a\nat 70s post 32 8/s\nat 78s fail a\nat 78s work 24 0.1s\nat 80s work 24 0.1s\n"
        + "at 84s repair a\nat 90s work 12 0.1s\nat 135s hang a\nat 135s post 24 8/s\nuntil 140s"
    ),
    (
      "star",
      "fleet 8 3\nrepeats none\nthroughput 1.6/s\nat 3s star\nat 3s mute a\nat 4s work 24 14s\nat 5s work 24 14s\n"
        + "until 6s"
    ),
  ]
}
