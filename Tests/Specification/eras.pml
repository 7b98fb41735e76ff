/* Rules 1 to 4 of eras: a history that has changed its voters outranks every history that old disk copies can make.

   A, B and C found a group, and commands change its voters. Once the changes have ended, a disk goes back to any
   earlier point of its log. Together with a node that missed the changes, it may form a quorum of the old voters.

   A follower takes the leader's whole log in one step, which compare.pml justifies. An election is one step too.
   A partition needs no state: it is a schedule in which some nodes do not talk. */

#ifndef NODES
#define NODES 4
#endif
#ifndef FIRST_GOAL
#define FIRST_GOAL A+B+D  /* the voters that the first command desires */
#endif
#ifndef SECOND_GOAL
#define SECOND_GOAL 0     /* 0 if there is no second command */
#endif
#ifndef COPIED
#define COPIED A          /* the disks that may be restored, each once */
#endif
#ifndef CAMPAIGNS
#define CAMPAIGNS 1       /* besides those in which a leader opens an era */
#endif
#define FOUNDERS (A+B+C)
#define ENTRIES 15

#include "common.pml"

/* Properties */
bool no_write_is_lost = true;
bool quorum_serves = true;
bool ban_spares_complete_logs = true;
bool entries_fit_the_model = true;

/* Witnesses */
bool never_splits = true;
bool never_reunites = true;

/* All entries form one tree, and a log is named by its last entry. Every entry counts as a write. It also carries the
   newest configuration of its log. */
typedef Entry {
  short history;  /* the set of this entry and all before it */
  byte index;
  byte term;
  byte voters;
  byte outgoing;  /* the former voters, while the configuration is joint */
  byte era
}
Entry entry[ENTRIES];
byte entries = 1;

byte current_term[NODES] = 1;
byte last[NODES];
byte committed_era[NODES];  /* of the newest configuration that the node knows to be committed */
byte holders[NODES];        /* At a leader, who has acknowledged its last entry. Empty at other nodes. */

/* Rule 1: commands are numbered. This is the control row c/era. */
byte commands = 1;
#define DESIRED (commands == 1 -> FIRST_GOAL : SECOND_GOAL)

/* What only an observer knows */
byte acknowledged;         /* the last entry that the cluster has committed */
byte rival;                /* the last entry that another history has committed, or 0 */
byte highest_term_won = 1;
byte healthy = EVERYBODY;  /* the nodes that the bound counts as up */
byte restored;
byte campaigns;

/* Values that last for only one step */
hidden byte i, j, group, votes, new_term, new_voters, raft_elects, eras_elect;

#define NEWEST(node) entry[last[node]]
#define HOLDS(node, wanted) HAS(NEWEST(node).history, wanted)
#define LEADS(node) (holders[node] != 0)
#define IS_VOTER(node) HAS(NEWEST(node).voters | NEWEST(node).outgoing, node)
#define IS_QUORUM(nodes, node) \
  (IS_MAJORITY(nodes, NEWEST(node).voters) && (!NEWEST(node).outgoing || IS_MAJORITY(nodes, NEWEST(node).outgoing)))
#define HAS_COMMITTED_ALL(node) (LEADS(node) && IS_QUORUM(holders[node], node))
#define REACHES(node, other) \
  (NEWEST(node).term > NEWEST(other).term || \
   NEWEST(node).term == NEWEST(other).term && NEWEST(node).index >= NEWEST(other).index)

/* Rule 2: only a committed configuration with exactly the desired voters is stamped with the command's number. */
#if defined(COUNTING_STEPS)
#define MAY_STAMP(node) false
#elif defined(STAMPING_EARLY)
#define MAY_STAMP(node) (NEWEST(node).era < commands)
#else
#define MAY_STAMP(node) (NEWEST(node).era < commands && NEWEST(node).voters == DESIRED && !NEWEST(node).outgoing)
#endif

/* Rule 3: a campaign opens the era of the committed configuration. */
#if defined(NO_NEW_TERM)
#define ERA_TO_OPEN(node) 0
#elif defined(UNCOMMITTED_STAMP)
#define ERA_TO_OPEN(node) NEWEST(node).era
#else
#define ERA_TO_OPEN(node) committed_era[node]
#endif
#define MUST_OPEN(node) (LEADS(node) && ERA_TO_OPEN(node) > ERA(current_term[node]))

/* Rule 4: a node does not campaign in an era whose stamp it lacks. */
#if defined(NO_BAN)
#define IS_BANNED(node, in_term) false
#elif defined(BAN_BY_LAST_ENTRY)
#define IS_BANNED(node, in_term) (ERA(in_term) > ERA(NEWEST(node).term))
#elif defined(BAN_BY_COMMITTED_CONFIGURATION)
#define IS_BANNED(node, in_term) (ERA(in_term) > committed_era[node])
#else
#define IS_BANNED(node, in_term) (ERA(in_term) > NEWEST(node).era)
#endif

/* Raft */

inline enter_term(node, entered) {
  current_term[node] = entered;
  holders[node] = 0
}

inline append(node) {
  entries_fit_the_model = entries < ENTRIES;
  assert(entries_fit_the_model);
  entry[entries].history = NEWEST(node).history | JUST(entries);
  entry[entries].index = NEWEST(node).index + 1;
  entry[entries].term = current_term[node];
  entry[entries].voters = NEWEST(node).voters;
  entry[entries].outgoing = NEWEST(node).outgoing;
  entry[entries].era = NEWEST(node).era;
  last[node] = entries;
  entries++;
  holders[node] = JUST(node)
}

inline commit_if_held(node) {
  if
  :: HAS_COMMITTED_ALL(node) ->
    committed_era[node] = NEWEST(node).era;
    if
    :: HOLDS(node, acknowledged) -> acknowledged = last[node]
    :: !HOLDS(node, acknowledged) && !HAS(entry[acknowledged].history, last[node]) ->
      /* Copies may commit among themselves, but never with the help of a healthy node. */
      require(no_write_is_lost, (holders[node] & healthy) == 0);
      witness(never_splits, true);
      rival = last[node]
    :: else
    fi
  :: else
  fi
}

inline campaign(node, reached) {
  new_term = MAX(current_term[node] + 1, FIRST_TERM(ERA_TO_OPEN(node)));
  votes = 0;
  for (i : 0 .. NODES - 1) {
    if
    :: (i == node || HAS(reached, i)) && current_term[i] < new_term && REACHES(node, i) ->
      enter_term(i, new_term);
      votes = votes | JUST(i)
    :: else
    fi
  }
  if
  :: IS_QUORUM(votes, node) ->
    highest_term_won = MAX(highest_term_won, new_term);
    append(node);
    commit_if_held(node)
  :: else
  fi
}

inline replicate(node, follower) {
  /* Beside copies, the healthy nodes may be the only ones with the acknowledged entries. */
  require(no_write_is_lost, !restored || !HAS(healthy, follower) || !HOLDS(follower, acknowledged) ||
    HOLDS(node, acknowledged));
  enter_term(follower, current_term[node]);
  last[follower] = last[node];
  committed_era[follower] = MAX(committed_era[follower], committed_era[node]);
  holders[node] = holders[node] | JUST(follower);
  commit_if_held(node);
  witness(never_reunites, rival != 0 && holders[node] == EVERYBODY && HOLDS(node, acknowledged))
}

/* Membership. Copies take these steps too, because they may know of the commands. */

#define MAY_CHANGE(node) (HAS_COMMITTED_ALL(node) && !MUST_OPEN(node))
#define MAY_CHANGE_VOTERS(node) (MAY_CHANGE(node) && !NEWEST(node).outgoing)

inline change_voters(node) {
  append(node);
  NEWEST(node).outgoing = (COUNT(NEWEST(node).voters ^ new_voters) > 1 -> NEWEST(node).voters : 0);
  NEWEST(node).voters = new_voters;
#ifdef COUNTING_STEPS
  NEWEST(node).era++;
#endif
  commit_if_held(node)
}

inline leave_joint_configuration(node) {
  append(node);
  NEWEST(node).outgoing = 0;
  commit_if_held(node)
}

inline stamp(node) {
  append(node);
  NEWEST(node).era = commands;
  commit_if_held(node)
}

/* Restored disks */

#define AGREED entry[acknowledged]
#ifdef NO_NEW_TERM
#define ERA_IS_OPEN true
#else
#define ERA_IS_OPEN (ERA(AGREED.term) == AGREED.era)
#endif
#define CHANGE_HAS_ENDED (AGREED.voters == DESIRED && !AGREED.outgoing && AGREED.era >= commands && ERA_IS_OPEN)

inline go_back(node, copied_entry) {
  restored = restored | JUST(node);
  last[node] = copied_entry;
  enter_term(node, NEWEST(node).term);
  committed_era[node] = MIN(committed_era[node], NEWEST(node).era);
  /* The rejoin protocol fences its earlier acknowledgements. */
  for (i : 0 .. NODES - 1) {
    holders[i] = holders[i] & ~JUST(node)
  }
}

/* CheckQuorum acts while the copy waits. Otherwise the copy could complete the quorum of a long-deposed leader. */
inline depose_leaders_without_quorum(waiting) {
  for (i : 0 .. NODES - 1) {
    votes = 0;
    for (j : 0 .. NODES - 1) {
      votes = votes | (j != waiting && current_term[j] <= current_term[i] -> JUST(j) : 0)
    }
    holders[i] = (IS_QUORUM(votes, i) -> holders[i] : 0)
  }
}

/* A copy that reaches nobody waits for ten seconds. The bound says that a majority of the other voters works meanwhile,
   so that majority has heard the newest leader and has every committed entry. */
inline restore_within_bound(node, copied_entry) {
  group = 0;
  for (i : 0 .. NODES - 1) {
    if
    :: i != node && HOLDS(i, acknowledged) && current_term[i] >= highest_term_won -> group = group | JUST(i)
    :: else
    fi
  }
  group = group & healthy & DESIRED;
  if
  :: HOLDS(node, copied_entry) && IS_MAJORITY(group, DESIRED) ->
    healthy = group;
    go_back(node, copied_entry);
    depose_leaders_without_quorum(node)
  :: else
  fi
}

/* Service */

/* Whom could `group` elect if it were connected, and all other nodes were lost? */
inline try_elections() {
  raft_elects = false;
  eras_elect = false;
  for (i : 0 .. NODES - 1) {
    votes = 0;
    new_term = 0;
    for (j : 0 .. NODES - 1) {
      if
      :: HAS(group, j) ->
        votes = votes | (REACHES(i, j) -> JUST(j) : 0);
        new_term = MAX(new_term, current_term[j])
      :: else
      fi
    }
    if
    :: HAS(group, i) && IS_VOTER(i) && HOLDS(i, acknowledged) && IS_QUORUM(votes, i) ->
      raft_elects = true;
      eras_elect = eras_elect || !IS_BANNED(i, new_term)
    :: else
    fi
  }
}

/* The healthy majority serves beside copies. Without copies, every group serves that would under plain Raft. */
inline check_service() {
  for (group : 1 .. EVERYBODY) {
    if
    :: (restored -> group == healthy : IS_MAJORITY(group, AGREED.voters)) ->
      try_elections();
      require(quorum_serves, eras_elect || !restored && !raft_elects)
    :: else
    fi
  }
}

inline check_ban() {
  for (i : 0 .. NODES - 1) {
    require(ban_spares_complete_logs, !(IS_BANNED(i, current_term[i]) && HOLDS(i, acknowledged)))
  }
}

/* What can happen */

proctype Node(byte self) {
  byte choice;
  do
  :: atomic {
    MUST_OPEN(self) || campaigns < CAMPAIGNS && IS_VOTER(self) && !IS_BANNED(self, current_term[self]) ->
    campaigns = (MUST_OPEN(self) -> campaigns : campaigns + 1);
    choose(choice, 0, EVERYBODY);
    d_step { campaign(self, choice) }
    choice = 0
  }
  :: d_step {
    MAY_CHANGE_VOTERS(self) && NEWEST(self).voters != DESIRED ->
    new_voters = DESIRED;
    change_voters(self)
  }
  :: d_step { MAY_CHANGE(self) && NEWEST(self).outgoing -> leave_joint_configuration(self) }
  :: d_step { MAY_CHANGE(self) && MAY_STAMP(self) -> stamp(self) }
  :: atomic {
    HAS((COPIED) & ~restored, self) && CHANGE_HAS_ENDED ->
    choose(choice, 0, last[self]);
    d_step { restore_within_bound(self, choice) }
    choice = 0
  }
  od
}

proctype Link(byte self, peer) {
  do
  :: d_step { current_term[peer] > current_term[self] -> enter_term(self, current_term[peer]) }
  :: d_step { LEADS(self) && current_term[self] >= current_term[peer] -> replicate(self, peer) }
  /* A leader may drop an unwanted voter before the new ones are ready. */
  :: d_step {
    HAS(NEWEST(self).voters & ~DESIRED, peer) && MAY_CHANGE_VOTERS(self) && COUNT(NEWEST(self).voters) > 2 ->
    new_voters = NEWEST(self).voters & ~JUST(peer);
    change_voters(self)
  }
  od
}

init {
  atomic {
    entry[0].history = JUST(0);
    entry[0].term = 1;
    entry[0].voters = FOUNDERS;
    holders[1] = FOUNDERS;  /* B leads. */
    start_processes()
  }
  do
  :: d_step { SECOND_GOAL != 0 && commands == 1 && !restored -> commands++ }
  :: d_step {
    check_ban();
    check_service();
    skip  /* SPIN does not let a d_step end with a loop. */
  }
  od
}
