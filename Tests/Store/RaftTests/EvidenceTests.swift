import Testing

@Suite("Tables of traps and of the thesis")
struct EvidenceTests {
  /// What a table names and nobody finds.
  private func missing(in claims: [Claim]) -> [String] {
    let scenarios = Scenario.all
    let sources = TextFiles.names(in: TextFiles.folder, ending: "Tests.swift")
      .compactMap { TextFiles.read("\(TextFiles.folder)/\($0)") }
    let mistakes = (TextFiles.read("\(TextFiles.folder)/../../Mistakes/seeds.txt") ?? "").split(separator: "\n")
    var missing: [String] = []
    for claim in claims {
      if claim.evidence.isEmpty { missing.append("\(claim.name): no evidence") }
      for evidence in claim.evidence {
        switch evidence {
        case .scenario(let name): if !scenarios.contains(name) { missing.append("\(claim.name): \(name)") }
        case .test(let title):
          if !sources.contains(where: { $0.contains("\"\(title)") }) { missing.append("\(claim.name): \(title)") }
        case .planted(let name):
          if !mistakes.contains(where: { $0.hasPrefix(name + " ") }) { missing.append("\(claim.name): \(name)") }
        case .impossible(let why), .elsewhere(let why): if why.isEmpty { missing.append("\(claim.name): no reason") }
        }
      }
    }
    return missing
  }

  @Test("Each of the 38 traps names what keeps it from happening, and that exists")
  func traps() {
    #expect(Traps.all.map(\.name) == (1...38).map { "\($0)" })
    let missing = missing(in: Traps.all)
    #expect(missing.isEmpty, "\(missing)")
  }

  @Test("Each sentence of the thesis names what shows it, and that exists")
  func thesis() {
    let missing = missing(in: Thesis.all)
    #expect(missing.isEmpty, "\(missing)")
  }

  @Test("Every scenario stands for a trap or a sentence of the thesis, or for a rule that is listed here")
  func scenarios() {
    let rules = [
      "broken_appends_are_ignored", "hash_differs", "damaged_state_still_votes", "stands_in_with_the_longest_log", "stood_in_for_no_sooner",
      "peer_lost_what_it_had", "suspended_leader_hands_over",
      "transfer_chooses_the_best", "snapshot_ends_by_acknowledgement", "read_is_retried_when_leadership_goes",
      "hung_leader_hands_over", "hung_leader_asks_each_once", "hung_leader_stays_without_a_better_one",
      "hung_disk_does_not_campaign", "leadership_comes_home", "fresh_leadership_comes_home_at_once",
      "preference_waits_for_health", "preference_backs_off", "old_appends_arrive_before_the_snapshot",
      "old_copy_votes_for_who_is_further", "old_copy_after_a_change_of_membership", "learner_does_not_bar_elections",
      "forgotten_words_count_no_more", "silent_voter_is_done_without", "leaving_voters_are_not_preferred",
      "heartbeat_slows_when_quiet", "read_asks_the_quickest_majority", "learner_forgets_a_silent_leader",
      "read_asks_everybody_after_a_lost_round", "prevotes_cross", "prevote_delays_own_campaign",
      "stamp_opens_an_era", "uncompared_append_is_not_acknowledged", "holder_is_passed_over_during_a_change",
    ]
    var named = Set(rules)
    for claim in Traps.all + Thesis.all {
      for case .scenario(let name) in claim.evidence { named.insert(name) }
    }
    let unnamed = Scenario.all.filter { !named.contains($0) }
    #expect(unnamed.isEmpty, "\(unnamed)")
  }
}
