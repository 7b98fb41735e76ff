import Foundation
import QuartetClient
import QuartetEncounters

/// This must compile: calls from an actor, with values that are not Sendable.
@MainActor
final class Screen {
  final class Draft: Encodable { var text = "" }

  let draft = Draft()

  func save(_ photo: Data, as key: String, in keyspace: Keyspace) async throws {
    try await keyspace.put(key, photo)
    try await keyspace.put("\(key)/draft", json: draft)
  }

  func load(_ service: Service, from quartet: QuartetClient, keyFile path: String) async throws {
    let keys = try IndexKeys(file: Array(Data(contentsOf: URL(filePath: path))))
    let store = EncounterStore(quartet, secrets: keys)
    _ = try await store.lastKnown(maxAge: .seconds(60)) { @Sendable in try await $0.dispatchQueue(of: service) }
    _ = try await store.despiteSilence { @Sendable in try await $0.dispatchQueue(of: service) }
  }
}
