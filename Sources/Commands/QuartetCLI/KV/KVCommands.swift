import QuartetEncounters
import QuartetClient
import QuartetModel

/// `quartet kv …`: what the commands take. What they do stands in ``KVReads`` and ``KVWrites``.
enum KVCommands {
  static let spec = CommandSpec(
    "kv", "Read and write keys",
    discussion: """
      A key belongs to a keyspace: england, scotland, wales, northern-ireland or system. Each keyspace has its own \
      revisions; every answer includes its keyspace, revision, node and nation (with --json).

      Writes are acknowledged when a majority has them on disk. Reads are linearizable unless you ask for stale ones, \
      which come from one node and need no quorum.

      Patients' records share the nations' keyspaces, so keep your own keys away from these prefixes: \
      \(ReservedPrefixes.all.joined(separator: " ")). A write under one of them needs --including-reserved.
      """,
    examples: [
      .init("quartet kv put rota/bangor --file rota.json --keyspace wales", "Write a file's bytes as they are."),
      .init("quartet kv get rota/bangor --keyspace wales", "Read them back."),
      .init("quartet kv range rota/ --prefix --limit 10 --keyspace wales", "Ten keys with this prefix."),
    ],
    children: [get, put, delete, range, txn, history, WatchCommand.spec, outcome, RevertCommand.spec, compact])

  private static let keyspace = OptionSpec("--keyspace", "NAME", "The keyspace; --nation means the same. Default england.", .keyspace)
  static let hexKeys = OptionSpec("--hex-keys", nil, "Keys on the command line are hexadecimal.")
  static let base = [keyspace, CommandTree.timeoutOption, CommandTree.clusterOption]
  private static let reading =
    [
      OptionSpec(
        "--consistency", "HOW",
        "linearizable (default): sees every acknowledged write. stale: one node's local state, with its age.",
        .word(["linearizable", "stale"])),
      OptionSpec("--max-age", "TIME", "Maximum age of a stale read. Default 10s.", .duration),
      OptionSpec("--node", "NAME", "Ask this node only."),
    ] + base
  private static let writing =
    [
      OptionSpec("--request-id", "ID", "Idempotency key: a UUID or any text. Retries with it take effect once."),
      OptionSpec(
        "--keep-for", "TIME", "How long the outcome of --request-id is kept. Default 96h, at most 7d.",
        .duration),
    ] + base
  private static let includingReserved = OptionSpec(
    "--including-reserved", nil, "Allow a write under the prefixes of patients' records, as for a repair.")
  static let forms = [
    OptionSpec("--hex", nil, "Print values in hexadecimal."),
    OptionSpec("--base64", nil, "Print values in Base64."),
    openingKeys,
  ]
  static let openingKeys = OptionSpec(
    "--index-keys", "FILE", "Decrypt values with these keys. Default: $QUARTET_INDEX_KEYS.")
  private static let revision = OptionSpec("--revision", "N", "Read at this revision.", .wholeNumber)
  private static let keyArgument = ArgumentSpec("KEY", "The key, as text; write '--' before one that begins with '-'.")

  private static let get = CommandSpec(
    "get", "Print one key's value, byte for byte",
    discussion: """
      No newline is added. A missing key prints nothing and gives exit code 1.
      """,
    arguments: [keyArgument], options: [revision] + forms + [hexKeys] + reading,
    examples: [
      .init("quartet kv get rota/bangor --keyspace wales > rota.json", "Save a value to a file, byte for byte."),
      .init("quartet kv get rota/bangor --revision 42 --json", "An earlier revision, with metadata."),
      .init(
        "quartet kv get rota/bangor --consistency stale --max-age 1s --node wales-1",
        "A stale read, at most a second old, even from a partitioned node."),
    ],
    action: .asynchronous { try await KVReads(invocation: $0).get() })

  private static let range = CommandSpec(
    "range", "Print the rows of a range of keys",
    discussion: """
      Without arguments it prints the whole keyspace. With START it prints the keys from START onward, and stops \
      before END if that is given. With --prefix it prints every key that begins with START. Each line has a key, a \
      tab and the value; unprintable bytes appear as \\xNN. Long ranges are read in pages, all at one revision.
      """,
    arguments: [
      ArgumentSpec("START", "The first key, or the prefix.", .optional),
      ArgumentSpec("END", "The key to stop before.", .optional),
    ],
    options: [
      OptionSpec("--prefix", nil, "START is a prefix."),
      OptionSpec("--limit", "N", "Maximum keys. Default: all.", .wholeNumber),
      OptionSpec("--keys-only", nil, "Omit the values."),
      OptionSpec("--count", nil, "Print only the number of keys."),
      OptionSpec("--reverse", nil, "In descending key order."),
      revision,
    ] + forms + [hexKeys] + reading,
    examples: [
      .init("quartet kv range rota/ --prefix --keys-only --keyspace scotland", "List the keys with this prefix."),
      .init("quartet kv range --count --keyspace england", "Count the keys in a keyspace."),
    ],
    action: .asynchronous { try await KVReads(invocation: $0).range() })

  private static let history = CommandSpec(
    "history", "Print a key's history, newest first",
    discussion: "The history goes back to the last compaction.",
    arguments: [keyArgument],
    options: [
      OptionSpec("--limit", "N", "Maximum changes. Default 100.", .wholeNumber),
      OptionSpec("--before", "REVISION", "Only changes below this revision.", .wholeNumber),
    ] + forms + [hexKeys] + reading,
    examples: [.init("quartet kv history desk/7 --limit 5", "The last five changes.")],
    action: .asynchronous { try await KVReads(invocation: $0).history() })

  private static let outcome = CommandSpec(
    "outcome", "Look up the outcome of a request",
    discussion: """
      Works for requests sent with --request-id (or X-Request-ID over HTTP), from any node, even if the sender is \
      gone. Exit code 1 means that the request was refused and changed nothing, or that the cluster has no record of \
      it. A request has no record if it has not been applied yet, or if its idempotency key has expired.
      """,
    arguments: [ArgumentSpec("REQUEST-ID", "The request's idempotency key.")], options: reading,
    examples: [.init("quartet kv outcome order-17", "Show whether the request was applied, and at which revision.")],
    action: .asynchronous { try await KVReads(invocation: $0).outcome() })

  private static let put = CommandSpec(
    "put", "Set one key to a value",
    discussion: "The value is an argument, a file's bytes, or standard input ('-').",
    arguments: [
      keyArgument,
      ArgumentSpec("VALUE", "The value as text, or '-' to read standard input.", .optional),
    ],
    options: [
      OptionSpec("--file", "PATH", "The value is this file's bytes."),
      OptionSpec("--prev", nil, "Print the previous value, byte for byte."),
      OptionSpec("--hex", nil, "Print the previous value in hexadecimal."),
      OptionSpec("--base64", nil, "Print the previous value in Base64."),
      hexKeys, includingReserved,
    ] + writing,
    examples: [
      .init("quartet kv put greeting hello", "Store a text value."),
      .init("quartet kv put rota/bangor --file rota.json --keyspace wales", "Store a file's contents."),
      .init("date | quartet kv put now -", "Store what is read from standard input."),
      .init("quartet kv put desk/7 open --request-id order-17", "Safe to repeat, from any machine, for 96 hours."),
    ],
    action: .asynchronous { try await KVWrites(invocation: $0).put() })

  private static let delete = CommandSpec(
    "delete", "Delete one key or a range",
    discussion: """
      Deletes KEY. With END it deletes the keys from KEY up to, but not including, END. With --prefix it deletes every \
      key that begins with KEY; an empty prefix also needs --all. If a range has more than 10,000 keys, the command is \
      refused and deletes none. Deleting nothing is not an error.
      """,
    arguments: [
      ArgumentSpec("KEY", "The key, the first key, or the prefix."),
      ArgumentSpec("END", "The key to stop before.", .optional),
    ],
    options: [
      OptionSpec("--prefix", nil, "KEY is a prefix."),
      OptionSpec("--all", nil, "Allow an empty prefix: every key of the keyspace."),
      OptionSpec("--prev", nil, "With --json: print the deleted rows."),
      OptionSpec("--plan", nil, "List the keys that would be deleted, and change nothing."),
      hexKeys, includingReserved,
    ] + writing,
    examples: [.init("quartet kv delete draft/ --prefix --keyspace wales",
      "Delete every key that begins with draft/.")],
    action: .asynchronous { try await KVWrites(invocation: $0).delete() })

  private static let txn = CommandSpec(
    "txn", "Run an atomic compare-then-write transaction",
    discussion: "The file is JSON; 'quartet help transactions' shows every form.",
    arguments: [ArgumentSpec("FILE", "The transaction, or '-' for standard input.")],
    options: forms + [includingReserved] + writing,
    examples: [
      .init(
        #"echo '{"compare":[{"key":"lock","version":0}],"success":[{"put":"lock","value":"me"}]}' | quartet kv txn -"#,
        "Take a lock if nobody has it.")
    ],
    action: .asynchronous { try await KVWrites(invocation: $0).transaction() })

  private static let compact = CommandSpec(
    "compact", "Discard values superseded at or below a revision",
    discussion: """
      Live rows are kept, but older revisions can no longer be read. This cannot be undone, even by 'quartet kv \
      revert', so revert unwanted writes first.
      """,
    arguments: [ArgumentSpec("REVISION", "The revision to compact through, or 'newest'.")],
    options: [OptionSpec("--plan", nil, "Count the values that would be discarded, and change nothing.")] + writing,
    examples: [.init("quartet kv compact 12000 --keyspace england", "Discard the history up to revision 12000.")],
    action: .asynchronous { try await KVWrites(invocation: $0).compact() })
}
