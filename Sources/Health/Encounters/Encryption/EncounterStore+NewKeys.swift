extension EncounterStore {
  /// Takes the data keys that a changed key file adds. It drops none, because only a read of every row would show
  /// that none needs it, and all servers would lose those rows at once.
  ///
  /// - Returns: false if the store now has other entries than the file.
  /// - Throws: why nothing has changed. The text follows the file's name.
  @discardableResult
  package func addKeys(of file: IndexKeys) throws(KeyFileError) -> Bool {
    var keys = secrets
    guard file.seal == keys.seal else { throw KeyFileError("has other index keys than this process was started with") }
    guard let data = keys.data.extended(by: file.data) else {
      throw KeyFileError("lacks the data keys in use: append a new key to them")
    }
    keys.data = data
    replace(keys)
    return data.forms.map(\.keyID) == file.data.forms.map(\.keyID)
  }
}
