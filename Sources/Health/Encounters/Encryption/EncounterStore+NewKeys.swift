extension StoreContext {
  /// Adds the new data keys from a reloaded key file.
  ///
  /// It never removes a key. Only a scan of all rows could show that a key is unused, and after a mistake all servers
  /// would lose access to those rows at once.
  /// - Returns: true if the keys in use afterwards are exactly those that the file lists.
  /// - Throws: if the file is incompatible, leaving the keys unchanged. The message is worded to follow the file's
  ///   name.
  @discardableResult
  package func addKeys(of file: IndexKeys) throws(KeyFileError) -> Bool {
    var keys = secrets
    guard file.seal == keys.seal else {
      throw KeyFileError("has different index keys from those that this process was started with")
    }
    guard let data = keys.data.extended(by: file.data) else {
      throw KeyFileError("lacks the data keys in use: keep those in the file, and add the new key after them")
    }
    keys.data = data
    replace(keys)
    return data.forms.map(\.keyID) == file.data.forms.map(\.keyID)
  }
}
