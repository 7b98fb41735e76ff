import QuartetJSON
import QuartetNetwork
import QuartetSystem

/// `quartet cert show`
enum CertShowCommand {
  static let spec = CommandSpec(
    "show", "Show and validate a certificate file",
    discussion: """
      Checks name, dates and chain as a node would, and the key if present. It works offline, so it does not check \
      revocation. Exit code 0 if the certificate is valid, 1 if not.
      """,
    arguments: [ArgumentSpec("FILE", "A certificate in PEM form, followed by its authority's.")],
    options: Array(OptionSpec.tls.dropFirst()),
    examples: [.init("quartet cert show /etc/quartet/tls/node.pem", "Validate a certificate before a node uses it.")],
    action: .blocking { try run($0) })

  private static func run(_ invocation: Invocation) throws -> ExitCode {
    let files = TLSFiles(
      root: invocation.text("--tls-root"), certificate: invocation.required(0), key: invocation.text("--tls-key"))
    let advice = "Give a certificate's .pem file. For a running node, use 'quartet cert check HOST:PORT'"
    var chain: [Certificate] = try invocation.advising(advice) { try Certificate.all(in: files.certificate) }
    var problems: [String] = []
    do {
      _ = try Certificate.chain(in: try SmallFileContents(files.certificate))
    } catch {
      problems.append("\(error)")
      // Put the authorities last, so that the remaining checks can run despite the file's wrong order.
      chain = chain.filter { !$0.isAuthority } + chain.filter(\.isAuthority)
    }
    var key: PrivateKey?
    if invocation.has("--tls-key") || LocalFiles.exists(files.key) {
      do {
        key = try PrivateKey(path: files.key)
        if key?.belongs(to: chain[0]) == false {
          problems.append("the key '\(files.key)' does not belong to this certificate")
        }
      } catch {
        problems.append("\(error)")
      }
    }
    do {
      let roots = try TrustedRoots(path: files.root)
      let verified: [Certificate] =
        if let key, problems.isEmpty, !chain[0].isAuthority {
          try TLSContext(roots: roots, chain: chain, key: key).verify()
        } else {
          try roots.verify(chain)
        }
      if !chain[0].isRoot { chain = verified }
    } catch {
      problems.append("\(error)")
    }
    let now = Clock.wall()
    let warnings = chain.filter { $0.validity.problem(at: now) == nil }.compactMap { one in
      one.validity.warning(at: now).map { "\(one.title) \($0)" }
    }
    if invocation.isJSON {
      invocation.console.json([
        "valid": .bool(problems.isEmpty), "problems": .array(problems.map { .string($0) }),
        "warnings": .array(warnings.map { .string($0) }), "certificates": .array(chain.map(\.json)),
      ])
    } else {
      for certificate in chain { invocation.console.write(certificate.text) }
      for warning in warnings { invocation.console.line("Warning: \(warning)") }
      for problem in problems { invocation.console.line("Problem: \(problem)") }
      if problems.isEmpty { invocation.console.line("The certificate is valid.") }
    }
    return problems.isEmpty ? .ok : .no
  }
}
