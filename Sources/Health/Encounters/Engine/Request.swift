public import QuartetBase
public import QuartetClient

/// Who asks, and how: what every operation is given besides its own arguments.
public struct Request: Hashable, Sendable {
  /// The request's name for ever. The same operation sent again under it, by any process at any time, has one effect and
  /// one result.
  ///
  /// Another operation under it is refused where it is at home in the same nation: each keyspace remembers its own
  /// requests. So what is asked of another nation, its service or its slot, needs an id of its own.
  public var id: Identifier
  /// To be set by who sends the request for the first time, and only then: an error that may pass can say `notApplied`. Else it says
  /// `unknown`, as that this copy did nothing says nothing of those before it.
  public var isNew = false
  /// Groups the requests of one piece of work; zero for none.
  public var correlation: Identifier
  public var agent: Agent
  /// When it happened, by the caller's clock. Claims, queues and targets go by the cluster's time all the same, as clocks of desks
  /// are wrong; this one is kept in the request's record. It decides only if the keyspace reports no time.
  public var at: Instant
  /// Typed in later, as from a paper form: ``at`` is the time on the form, and counts for targets and for repeat callers. Never more
  /// than ``aheadMax`` ahead of the cluster's time.
  public var isFromPaper = false
  /// Whether the caller divides a request that is too large.
  package var isDivisible = false
  /// Whether a repeat may have the members of its resources in another order, as it may over HTTP.
  package var ignoresMemberOrder = false
  /// Set if a server has resolved the references in the operation's arguments. See ``SentArguments``.
  package var sentArguments: SentArguments?
  /// The identifiers that a sender gave to a patient or encounter in this operation, so that they are indexed.
  package var ownIdentifiers: Set<SourceID> = []
  /// Why a server does not accept the request. A request that was carried out before still gets its stored answer.
  package var refusal: EncounterError?
  /// Whether a merge repeats one that an imported file states. The source may have replaced a verified number that way.
  var isSourcesMerge = false
  /// Whether it runs although a restore has undone it. Only the steps that tidy up a request over a border do.
  var replacesUndone = false
  /// Whether the operation leaves out what it can do without. See ``StagedOperation/fallback(after:of:)``.
  var isMinimal = false
  /// The cluster's time when it is decided, as the store learns it; nil where nobody tells it.
  package var clusterTime: Instant?
  /// How long it may take.
  public var deadline: Interval
  /// The version that the resource must have which the operation is about; nil: whatever it has.
  public var expectedVersion: UInt64?

  /// Seconds: more than clocks are apart that the network sets, and less than the hour by which a zone is mistaken.
  public static let aheadMax: Int64 = 600

  public init(
    _ id: Identifier = .random(), by agent: Agent, at: Instant, correlation: Identifier = .zero,
    deadline: Interval = .seconds(5), expecting version: UInt64? = nil
  ) {
    self.id = id
    self.correlation = correlation
    self.agent = agent
    self.at = at
    self.deadline = deadline
    expectedVersion = version
  }

  /// The name of one step of an operation that takes several transactions: the same for every try.
  func step(_ label: String) -> Request {
    let digest = Digest(of: id.bytes + Array(label.utf8))
    var step = self
    step.id = Identifier(high: digest.word0 | 1, low: digest.word1)
    step.expectedVersion = nil
    step.isMinimal = false
    step.sentArguments = nil
    step.ownIdentifiers = []
    return step
  }
}

/// Who does it, as the audit will tell it. Each text at most 255 bytes.
public struct Agent: Hashable, Sendable, Codable {
  /// For example an SDS user id.
  public var user: String
  public var role: String
  /// ODS code.
  public var organisation: String
  /// Name and version of the calling software.
  public var software: String
  /// The person's name according to an identity provider, whose `user` is not readable. It need not be unique.
  package var displayName: String?
  /// The id of the person's session, and the server that signed it. A compromised server can sign for anybody.
  package var session: String?
  package var sessionSigner: String?
  /// The name that colleagues see beside a note.
  var noteAuthor: String { displayName ?? user }
  private enum CodingKeys: CodingKey { case user, role, organisation, software }

  public init(user: String, role: String, organisation: String, software: String) {
    self.user = user
    self.role = role
    self.organisation = organisation
    self.software = software
  }
}
