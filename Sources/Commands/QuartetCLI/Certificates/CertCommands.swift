/// `quartet cert …`
enum CertCommands {
  static let spec = CommandSpec(
    "cert", "Issue, renew, inspect and revoke certificates",
    discussion: """
      A cluster has one root CA, which signs an intermediate CA (authority) for each supplier. An authority issues \
      certificates only to its supplier's nodes, services and people. 'quartet help tls' explains how commands find \
      their certificate.
      """,
    examples: [
      .init("quartet cert root --cluster encounters.example --out pki", "Create the root CA, once for the cluster."),
      .init("quartet cert authority a --root pki", "Create an authority, once for each supplier."),
      .init(
        "quartet cert node england-1 --nation england --authority pki/a",
        "Issue a node's certificate. Run it again to renew."),
    ],
    children: CertIssueCommands.all + [
      RenewCommand.spec, CertShowCommand.spec, CertCheckCommand.spec, RevokeCommands.revoke, RevokeCommands.revoked,
    ])

  static let topic = """
    TLS. A command takes its certificate from the first of these that names one:

      --tls-certificate FILE        with --tls-key and --tls-root
      $QUARTET_TLS_CERTIFICATE      with $QUARTET_TLS_KEY and $QUARTET_TLS_ROOT
      the cluster file              "tls": {"certificate": "…", "key": "…", "root": "…"}

    Key and root may be left out if they are beside the certificate, as 'quartet cert' writes them: person.pem,
    person.key, root.pem. Paths in the cluster file are relative to its directory. Without a certificate a command
    uses plaintext, and connects only to loopback addresses.

    With --json a certificate is {"kind", "uri", "addresses", "key_sha256", "valid_from", "valid_until"}.
      cert root, authority, node, service, person    that, with "files", "new_key", "replaced"
      cert renew     {"renewed", "warnings", "certificates": [{"name", "file", "action", "reason", "excluded",
                     "valid_until"}…]}; the action is renew, keep or skip
      cert show      {"valid", "problems", "warnings", "certificates": […]}
      cert check     {"accepted", "problem", "node": {"uri", "key_sha256", "authorities_sha256", "valid_until"}}
      cert revoke    {"key_sha256", "revoked", "changed", "nodes_out": […]}
      cert revoked   {"revoked": [{"key_sha256", "name", "by", "at", "reason", "nodes_with_new_key"}…]}

    """
}
