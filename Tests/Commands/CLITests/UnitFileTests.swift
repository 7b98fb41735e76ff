import QuartetSystem
import QuartetTestSupport
import Testing

/// CI does not run systemd, so these tests check the unit files for settings that are known to break the programs.
@Suite("The package's systemd units")
struct UnitFileTests {
  private func values(of setting: String, in unit: String) throws -> [String] {
    let text = try LocalFiles.text(of: ProjectFiles.root + "/cluster/debian/\(unit).service")
    let lines = text.split(separator: "\n").filter { $0.hasPrefix(setting + "=") }
    return lines.map { String($0.dropFirst(setting.count + 1)) }
  }

  @Test("A node may write its backups, and systemd does not wait for their storage")
  func backupStorage() throws {
    #expect(try values(of: "ProtectSystem", in: "quartet") == ["full"])
    for setting in ["ReadWritePaths", "BindPaths", "RequiresMountsFor"] {
      #expect(try values(of: setting, in: "quartet") == [])
    }
  }

  @Test("The archiving job may write its files, is retried after a takeover, and cannot begin an archive")
  func archiving() throws {
    #expect(try values(of: "ProtectSystem", in: "quartet-archive") == ["full"])
    #expect(try values(of: "RestartForceExitStatus", in: "quartet-archive") == ["75"])
    // With `Type=oneshot`, systemd would refuse `RestartForceExitStatus` and ignore the time limit.
    #expect(try values(of: "Type", in: "quartet-archive") == ["exec"])
    #expect(try values(of: "ExecStart", in: "quartet-archive") == ["/usr/bin/quartet archive run $OPTIONS"])
  }

  @Test("The server may listen on port 443")
  func lowPort() throws {
    for setting in ["AmbientCapabilities", "CapabilityBoundingSet"] {
      #expect(try values(of: setting, in: "quartet-serve") == ["CAP_NET_BIND_SERVICE"])
    }
    // `PrivateUsers` must be off: a capability inside a private user namespace does not apply to the host's ports.
    #expect(try values(of: "PrivateUsers", in: "quartet-serve") == [])
  }
}
