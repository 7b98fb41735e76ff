package import QuartetBase
import QuartetClient
import QuartetModel

extension EncounterStore {
  /// Goes on with the keys of a changed key file, unless they would stop the work in some nation.
  ///
  /// - Throws: why the old keys stay. The text follows the file's name.
  package func adopt(_ new: IndexKeys, timeout: Interval) async throws(KeyFileError) {
    let old = secrets
    guard new.seal == old.seal else { throw KeyFileError("has other index keys than this process was started with") }
    // A list that only grows reads whatever the old one did, so it needs no nation to answer.
    if old.data.forms.contains(where: { new.data.place(ofKeyID: $0.keyID) == nil }) {
      for nation in Nation.allCases { try await requireFit(of: new, in: nation, timeout) }
    }
    replace(new)
  }

  private func requireFit(of new: IndexKeys, in nation: Nation, _ timeout: Interval) async throws(KeyFileError) {
    let seal: Value?
    do {
      seal = try await rawStore(of: nation).get(Keys.indexKeys, options: ReadOptions(timeout: timeout)).value?.value
    } catch {
      throw KeyFileError("drops an entry of 'data', and '\(nation)' cannot be asked whether it still needs that")
    }
    if let seal, let misfit = new.misfit(with: seal, at: Keys.indexKeys, of: nation) { throw KeyFileError(misfit) }
  }
}
