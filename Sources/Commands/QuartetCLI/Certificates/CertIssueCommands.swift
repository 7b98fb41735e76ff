import QuartetBase
import QuartetClient
import QuartetJSON
import QuartetNetwork
import QuartetSystem

/// `quartet cert root`, `authority`, `node`, `service` and `person`.
enum CertIssueCommands {
  static let all = [
    root, authority,
    holder(.node, "Issue or renew a node's certificate", "england-1 --nation england --address 10.1.3.2"),
    holder(.service, "Issue or renew a service's certificate", "booking"),
    holder(.person, "Issue or renew a person's certificate", "j.jones"),
  ]

  private static let newKey = OptionSpec(
    "--new-key", nil, "Generate a new key. The old key and its certificate are kept under other names.")

  private static let anyName = OptionSpec(
    "--any-name", nil, "Accept a name that is not a valid domain name. Java cannot use such a certificate.")

  private static func days(_ standard: Int) -> OptionSpec {
    OptionSpec("--days", "N", "How long it is valid. Default \(standard).", .wholeNumber)
  }

  private static let root = CommandSpec(
    "root", "Create a cluster's root CA",
    discussion: "Writes root.pem and root.key. Keep the key offline: it is needed only to issue and renew authorities.",
    options: [
      OptionSpec("--cluster", "NAME", "The cluster's name, in the form of a DNS name. It need not be in the DNS."),
      OptionSpec("--out", "DIR", "Output directory."), days(3_650), anyName,
    ],
    examples: [
      .init("quartet cert root --cluster encounters.example --out pki", "Create the root CA, once for the cluster.")
    ],
    action: .blocking { invocation in
      let cluster = try need("--cluster", invocation)
      return try issue(into: try need("--out", invocation), "root", invocation) { try $0.root(of: cluster) }
    })

  private static let authority = CommandSpec(
    "authority", "Issue or renew a supplier's certificate authority",
    discussion: """
      Writes authority.pem, authority.key and root.pem. The authority can issue only this supplier's names. Run the \
      command again to renew: the key is kept, and so are the name constraints unless --dns or --ip is given. Then \
      renew the certificates that the authority has issued, because each of their files includes a copy of the \
      authority's certificate.
      """,
    arguments: [ArgumentSpec("SUPPLIER", "The supplier's name, as in its nodes' settings; case-insensitive.")],
    options: [
      OptionSpec("--root", "DIR", "The directory of root.pem and root.key."),
      OptionSpec("--out", "DIR", "Output directory. Default: SUPPLIER in lower case, in the root's directory."),
      OptionSpec("--request", "FILE", "Sign this certificate signing request. No key is generated."),
      OptionSpec("--dns", "DOMAINS", "Limit the DNS names that it may issue, comma-separated."),
      OptionSpec("--ip", "NETWORKS", "Limit the addresses that it may issue, as 10.1.0.0/16, comma-separated."),
      OptionSpec(
        "--administrators", nil,
        "Let people with a certificate from this authority bootstrap the cluster, change its membership and "
          + "revoke certificates. Never use it for a supplier's authority. A renewal keeps this setting."),
      days(730), newKey, anyName,
    ],
    examples: [
      .init(
        "quartet cert authority a --root pki --ip 10.1.0.0/16",
        "Create supplier a's authority in pki/a, limited to one network."),
      .init(
        "quartet cert authority b --root pki --request theirs.csr",
        "Sign a supplier's request, so that its private key stays with the supplier."),
      .init(
        "quartet cert authority health --root pki --administrators",
        "Create the authority for the health services' administrators."),
    ],
    action: .blocking { invocation in
      let supplier = invocation.required(0)
      let root = CertificateFolder(try need("--root", invocation), stem: "root")
      let request = invocation.text("--request")
      if request != nil, invocation.has("--new-key") {
        throw CommandFailure.usage("--request and --new-key cannot be used together")
      }
      let limits =
        try list("--dns", "DNS names", invocation) { TLSName.isHost($0) ? "DNS:\($0)" : nil }
        + list("--ip", "networks such as 10.1.0.0/16", invocation) { IPNetwork($0)?.constraint }
      let directory = "\(root.directory)/\(TLSName.label(ofSupplier: supplier))"
      return try issue(into: directory, "authority", invocation) {
        try $0.authority(
          of: supplier, permitting: limits, request: request, ofAdministrators: invocation.has("--administrators"),
          by: root)
      }
    })

  private static func holder(_ kind: TLSName.Kind, _ summary: String, _ example: String) -> CommandSpec {
    let ofNodes = [
      OptionSpec("--nation", "NATION", "The node's nation.", .nation),
      OptionSpec(
        "--address", "HOSTS",
        "Addresses or DNS names at which HTTP clients reach it, comma-separated. A renewal keeps them."),
    ]
    let issuer = kind == .person ? "health" : "a"
    return CommandSpec(
      kind.rawValue, summary,
      discussion: """
        Writes \(kind).pem, \(kind).key and root.pem. Run the command again to renew: the key is kept, and only \
        \(kind).pem changes. If the authority has a new key, the \(kind) gets a new key too. A certificate expires no \
        later than its authority.
        """,
      arguments: [ArgumentSpec("NAME", "The \(kind)'s name.")],
      options: (kind == .node ? ofNodes : []) + [
        OptionSpec("--authority", "DIR", "The directory of the supplier's authority."),
        OptionSpec("--out", "DIR", "Output directory. Default: NAME in the authority's directory."), days(90), newKey,
      ],
      examples: [.init("quartet cert \(kind) \(example) --authority pki/\(issuer)", "Issue or renew it.")],
      action: .blocking { invocation in
        let name = invocation.required(0)
        let authority = CertificateFolder(try need("--authority", invocation), stem: "authority")
        let nation = kind == .node ? Nation(try need("--nation", invocation)) : nil
        let addresses = try list("--address", "IP addresses or DNS names, without ports", invocation) {
          TLSName.isHost($0) || IPNetwork.isAddress($0) ? $0 : nil
        }
        return try issue(into: "\(authority.directory)/\(name)", kind.rawValue, invocation) {
          try $0.holder(kind, name, nation: nation, addresses: addresses, by: authority)
        }
      })
  }

  private static func issue(
    into directory: String, _ stem: String, _ invocation: Invocation,
    _ make: (CertificateFolderIssuer) throws -> CertificateFolderIssuer.IssuedCertificate
  ) throws -> ExitCode {
    let directory = invocation.has("--out") ? try need("--out", invocation) : directory
    var issuing = CertificateFolderIssuer(into: CertificateFolder(directory, stem: stem))
    issuing.days = try invocation.integer("--days", in: 1...36_500)
    issuing.wantsNewKey = invocation.has("--new-key")
    issuing.allowsAnyName = invocation.has("--any-name")
    let issued = try make(issuing)
    let files = issuing.folder.files
    if issued.followsNewAuthority, !invocation.isJSON {
      invocation.console.say(
        "The authority has a new key, so this \(stem) has one too. Copy the key with the certificate.")
    }
    let hasKey = !invocation.has("--request") && LocalFiles.exists(files.key)
    if invocation.isJSON {
      var document = issued.certificate.json
      var paths = files.json
      if !hasKey { paths.setMember("key", to: .null) }
      document.setMember("files", to: paths)
      document.setMember("new_key", to: .bool(issued.hasNewKey))
      document.setMember("replaced", to: issued.replaced.map { .string($0) } ?? .null)
      document.setMember("administrator", to: .bool(issued.isAdministrator))
      invocation.console.json(document)
      return .ok
    }
    invocation.console.write(issued.certificate.text)
    invocation.console.line("  certificate  \(files.certificate)")
    if hasKey { invocation.console.line("  key          \(files.key) (\(issued.hasNewKey ? "new" : "kept"))") }
    if hasKey, !issued.hasNewKey {
      invocation.console.line("If that key was revoked or stolen, run this again with --new-key.")
    }
    if !hasKey { invocation.console.line("  key          not stored here; if its holder has lost it, use --new-key") }
    if issued.certificate.name?.kind == .person, !issued.isAdministrator {
      invocation.console.line(
        "This person cannot administer the cluster: the authority was issued without --administrators.")
    }
    if let replaced = issued.replaced {
      invocation.console.line(
        "The old key stays valid unless it or its authority is revoked: quartet cert revoke \(replaced) --reason TEXT")
      if issued.certificate.isAuthority {
        invocation.console.line("That locks out all who still have its certificates, so first give them new ones.")
      }
    }
    return .ok
  }

  private static func need(_ option: String, _ invocation: Invocation) throws(CommandFailure) -> String {
    guard let text = invocation.text(option), !text.isEmpty else {
      let spec = invocation.command.spec.options.first { $0.name == option }
      throw .usage("\(spec?.usage ?? option) is needed. \(spec?.doc ?? "")")
    }
    return text
  }

  private static func list(
    _ option: String, _ takes: String, _ invocation: Invocation, _ read: (String) -> String?
  ) throws -> [String] {
    try (invocation.text(option)?.split(separator: ",", omittingEmptySubsequences: false) ?? []).map {
      guard let item = read($0.lowercased().trimmed) else { throw CommandFailure.usage("\(option) takes \(takes)") }
      return item
    }
  }
}
