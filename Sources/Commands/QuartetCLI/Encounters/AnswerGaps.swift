import QuartetEncounters

extension GapLog {
  /// Notes an omission if one of the warnings says that the answer lacks something.
  func note(_ warnings: [EncounterWarning]) {
    let codes: [EncounterWarning.Code] = [.archived, .beingErased, .partialList, .unchecked]
    if warnings.contains(where: { codes.contains($0.code) }) { noteOmission() }
  }
}
