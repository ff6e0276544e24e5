import Flags
import JSON
import Loop

/// `ignareo doctor`, which checks the health of this machine and of the cluster.
extension Command {
  static let doctor = Command(
    "doctor", "", "checks this machine and its connection to the cluster, and suggests fixes",
    examples: ["ignareo doctor"],
    details: "✗ marks an error, ! a warning. Exit status: 1 if there is an error.",
    flags: ClusterClient.flags + [
      Flag("data", .value("DIR"), "the coordinator's data directory (default ignareo-data)", env: .read)
    ]
  ) { flags in
    try flags.expectOperands(atMost: 0)
    ProcessSetup.raiseOpenFileLimit()
    let local = LocalHealth.diagnoses(data: flags.text("data") ?? "ignareo-data")
    return try ClusterClient.run(flags) { client in
      let diagnoses = local + (await ClusterHealth.diagnoses(client))
      Terminal.write(client.wantsJSON ? DoctorCommand.json(diagnoses) : DoctorCommand.text(diagnoses))
      return diagnoses.allSatisfy(\.isOK) ? .success : .failed
    }
  }
}

/// Formats the results of the health checks as text or JSON.
enum DoctorCommand {
  static func text(_ diagnoses: [Diagnosis]) -> String {
    var table = Table([.left(""), .left(""), .left("")])
    for diagnosis in diagnoses {
      // ✗ is an error, ✓ a passed check, and ! a passed check that has a suggested fix (`remedy`).
      let mark = !diagnosis.isOK ? "✗" : diagnosis.remedy == nil ? "✓" : "!"
      table.add([mark, diagnosis.subject, diagnosis.text])
      if let remedy = diagnosis.remedy { table.add(["", "", "→ \(remedy)"]) }
    }
    return table.text()
  }

  static func json(_ diagnoses: [Diagnosis]) -> String {
    JSONValue.object { object in
      object.member("ok", diagnoses.allSatisfy(\.isOK))
      object.array("checks") { array in
        for diagnosis in diagnoses {
          array.object {
            $0.member("name", diagnosis.subject)
            $0.member("ok", diagnosis.isOK)
            $0.member("detail", diagnosis.text)
            $0.member("way_out", ifPresent: diagnosis.remedy)
          }
        }
      }
    }.line
  }
}
