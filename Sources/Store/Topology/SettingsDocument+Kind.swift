/// Tells the two kinds of settings file apart. Checking one against the other's schema would advise removing its lines.
extension SettingsDocument {
  package var isOfNode: Bool { (try? NodeConfiguration.schema.check(self)) != nil }
  var isOfTopology: Bool { (try? TopologyFile.schema.check(self)) != nil }
}
