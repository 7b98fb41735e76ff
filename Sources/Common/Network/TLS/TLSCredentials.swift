public import QuartetBase
import Synchronization

/// A process's current certificate, key, trusted roots and revocation list. It is safe to share between threads.
public final class TLSCredentials: Sendable {
  /// The name in this side's certificate. A renewal cannot change it.
  public let name: TLSName
  private let files: TLSFiles?
  private let state: Mutex<State>

  private struct State {
    var context: TLSContext
    var contents: PEMFileContents?
    var revocations = Revocations()
    var watchers: [RevocationSubscriber] = []
  }

  private struct RevocationSubscriber {
    weak var mailbox: Mailbox<Handshakes.HandshakeEvent>?
  }

  private struct PEMFileContents: Equatable {
    let root: SmallFileContents
    let certificate: SmallFileContents
    let key: SmallFileContents

    init(_ files: TLSFiles) throws(TLSError) {
      certificate = try SmallFileContents(files.certificate)
      if certificate.hasPEMBlock("PRIVATE KEY"), !certificate.hasPEMBlock("CERTIFICATE") {
        throw TLSError("'\(files.certificate)' holds no certificate, only a private key: give the matching .pem file")
      }
      key = try SmallFileContents(files.key, isSecret: true)
      root = try SmallFileContents(files.root)
    }

    func load() throws(TLSError) -> (context: TLSContext, name: TLSName) {
      let chain = try Certificate.chain(in: certificate)
      guard let name = chain[0].name else {
        throw TLSError(
          "the first certificate in '\(certificate.path)' must identify exactly one node, service or person")
      }
      let own = try PrivateKey(key)
      guard own.belongs(to: chain[0]) else {
        throw TLSError("the key '\(key.path)' does not belong to the certificate '\(certificate.path)'")
      }
      return (try TLSContext(roots: try TrustedRoots(root), chain: chain, key: own), name)
    }
  }

  /// Loads the files without verifying the certificate. The peer does that, by its own clock and roots.
  public init(_ files: TLSFiles) throws(TLSError) {
    let contents = try PEMFileContents(files)
    let loaded = try contents.load()
    self.files = files
    name = loaded.name
    state = Mutex(State(context: loaded.context, contents: contents))
  }

  /// Creates in-memory credentials. They have no files, so `reload()` does nothing.
  package init(_ context: TLSContext, name: TLSName) {
    files = nil
    self.name = name
    state = Mutex(State(context: context))
  }

  package var context: TLSContext { state.withLock { $0.context } }

  /// Reads the files again. If they have changed, new handshakes use them.
  /// - Returns: whether they have changed.
  /// - Throws: why the new files are not valid now. The old ones stay in force.
  @discardableResult
  public func reload() throws(TLSError) -> Bool { try reload(reachedAt: nil) }

  /// - Parameter host: where HTTP clients reach the holder. A working certificate that names this host is not replaced
  ///   by one that does not.
  package func reload(reachedAt host: String?) throws(TLSError) -> Bool {
    guard let files else { return false }
    let contents = try PEMFileContents(files)
    guard contents != state.withLock({ $0.contents }) else { return false }
    let loaded = try contents.load()
    guard loaded.name == name else {
      throw TLSError("'\(files.certificate)' names \(loaded.name.uri), not \(name.uri)")
    }
    let chain = try loaded.context.verify()
    if let reason = try? TrustedRoots.identity(of: chain).revocation(among: revocations) { throw TLSError(reason) }
    if let host, !chain[0].isValid(for: host), context.chain[0].isValid(for: host), isAccepted {
      throw TLSError("'\(files.certificate)' does not name \(host), at which HTTP clients reach this node")
    }
    state.withLock {
      $0.context = loaded.context
      $0.contents = contents
    }
    return true
  }

  /// Whether peers accept the current certificate.
  private var isAccepted: Bool {
    guard let chain = try? context.verify(), let identity = try? TrustedRoots.identity(of: chain) else { return false }
    return identity.revocation(among: revocations) == nil
  }

  /// Replaces the context of new handshakes.
  package func use(_ context: TLSContext) { state.withLock { $0.context = context } }

  /// The hashes of the revoked public keys.
  public var revoked: Set<Digest> {
    get { revocations.keys }
    set { revocations.keys = newValue }
  }

  /// The revoked keys and names. After a change, each reactor closes the affected connections in its next iteration.
  package var revocations: Revocations {
    get { state.withLock { $0.revocations } }
    set {
      state.withLock { state in
        guard state.revocations != newValue else { return }
        state.revocations = newValue
        for watcher in state.watchers { watcher.mailbox?.put(.revoked) }
      }
    }
  }

  func reportRevocations(to mailbox: Mailbox<Handshakes.HandshakeEvent>) {
    state.withLock { state in
      state.watchers.removeAll { $0.mailbox == nil || $0.mailbox === mailbox }
      state.watchers.append(RevocationSubscriber(mailbox: mailbox))
    }
  }
}
