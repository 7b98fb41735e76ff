/* The rejoin protocol: a voter that may have forgotten votes and acknowledgements does no harm, and waits no longer
   than it must. The steps are numbered as in Sources/Store/Raft/README.md.

   The voters are fixed, and A leads term 1. Nodes restart, with their disk or with a copy from the beginning. They also
   fail and recover. Single votes, acknowledgements and answers interleave.

   The model has no clock. It assumes that ten seconds are enough for a working node to answer, or to be elected if
   it has the longest log. So a timeout only ever gives up on a node that has failed. */

#ifndef NODES
#define NODES 3
#endif
#ifndef RESTARTING
#define RESTARTING EVERYBODY  /* the nodes that may restart, each once */
#endif
#ifndef FAILING
#define FAILING EVERYBODY
#endif
#ifndef CAMPAIGNING
#define CAMPAIGNING EVERYBODY
#endif
#ifndef RESTARTS
#define RESTARTS 1
#endif
#ifndef FAILURES
#define FAILURES 1
#endif
#ifndef CAMPAIGNS
#define CAMPAIGNS 2
#endif
#ifndef SINGLE_ANSWERS
#define SINGLE_ANSWERS 1      /* With 0, all nodes that are not silent answer at once. */
#endif

#include "common.pml"

/* Properties */
bool no_write_is_lost = true;
bool one_leader_per_term = true;
bool quorum_serves = true;

/* Witnesses */
bool never_leads_after_restore = true;

/* A log is a set of entries. The leader of term t writes entry t, and the first leader writes entry 0 before that.
   So the newer of two logs is the greater number, and a log can stand for its own end. */
byte log_of[NODES];

mtype = { follower, candidate, leader, rejoining };
mtype role[NODES] = follower;
byte current_term[NODES] = 1;
bool has_voted[NODES] = true;
byte supporters[NODES];      /* who has voted for a candidate, or acknowledged a leader's last entry */
byte known_restarts[NODES];  /* the nodes whose new start number it knows */
byte must_reach[NODES];      /* the log end that it was told of, or 0 once it has reached that */
byte awaited[NODES];         /* the set of that end's holder, if the others could do without it */
byte passed_over[NODES];

typedef Inquiry {
  byte answered;
  byte taking_part;  /* those of them that were not rejoining themselves */
  byte term_of[NODES];
  byte end_of[NODES];
  byte told_to[NODES]
}
Inquiry inquiry[NODES];

/* What only an observer knows */
byte silent;     /* stopped or partitioned */
byte hung;       /* These answer questions, but cannot write to their disks. */
byte forgetful;  /* restored, and not yet caught up */
byte restarted;
byte restored;
byte acknowledged;
byte terms_led = JUST(1);
byte failures, campaigns;

/* Values that last for only one step */
hidden byte i, j, asker, round, news, counted, newest, holder, votes, is_electable;

#define IS_QUORUM(nodes) IS_MAJORITY(nodes, EVERYBODY)
#define WORKING (EVERYBODY & ~silent & ~hung)
#define TAKES_PART(node) (HAS(WORKING, node) && role[node] != rejoining)

/* The bound: a restored node counts as down until it has caught up, and the others must be a majority. */
#define CAN_SPARE(node) IS_QUORUM(WORKING & ~forgetful & ~JUST(node))

/* Step 4: the told log end restricts votes and campaigns as if it were the node's own. */
#ifdef NO_TOLD_END
#define ACCEPTS(voter, node) (log_of[node] >= log_of[voter])
#else
#define ACCEPTS(voter, node) (log_of[node] >= log_of[voter] && log_of[node] >= must_reach[voter])
#endif

/* Step 5: every message names the starts that its sender knows. What a node said before its start no longer counts. */
inline hear(receiver, sender) {
  news = known_restarts[sender] & ~known_restarts[receiver];
  known_restarts[receiver] = known_restarts[receiver] | news;
#ifndef NO_FENCING
  supporters[receiver] = supporters[receiver] & ~news;
#endif
  inquiry[receiver].answered = inquiry[receiver].answered & ~news;
  inquiry[receiver].taking_part = inquiry[receiver].taking_part & ~news
}

/* Raft */

inline learn_term(node, heard) {
  if
  :: heard > current_term[node] ->
    current_term[node] = heard;
    has_voted[node] = false;
    role[node] = follower;
    supporters[node] = 0
  :: else
  fi
}

inline campaign(node) {
  campaigns++;
  current_term[node]++;
  has_voted[node] = true;
  role[node] = candidate;
  supporters[node] = JUST(node)
}

inline append(node) {
  log_of[node] = log_of[node] | JUST(current_term[node]);
  supporters[node] = JUST(node)
}

inline lead(node) {
  require(one_leader_per_term, !HAS(terms_led, current_term[node]));
  witness(never_leads_after_restore, HAS(restored, node) && acknowledged != 0);
  terms_led = terms_led | JUST(current_term[node]);
  role[node] = leader;
  append(node)
}

inline ask_for_vote(node, voter) {
  learn_term(voter, current_term[node]);
  if
  :: !has_voted[voter] && ACCEPTS(voter, node) ->
    has_voted[voter] = true;
    hear(node, voter);
    supporters[node] = supporters[node] | JUST(voter)
  :: else
  fi;
  if
  :: IS_QUORUM(supporters[node]) -> lead(node)
  :: else
  fi
}

inline note_caught_up(node) {
  if
  :: log_of[node] >= must_reach[node] ->
    must_reach[node] = 0;
    awaited[node] = 0;
    passed_over[node] = 0;
    forgetful = forgetful & ~JUST(node)
  :: else
  fi
}

inline replicate(node, voter) {
  learn_term(voter, current_term[node]);
  role[voter] = follower;
  supporters[voter] = 0;
  log_of[voter] = log_of[node];
  note_caught_up(voter);
  hear(node, voter);
  supporters[node] = supporters[node] | JUST(voter);
  if
  :: IS_QUORUM(supporters[node]) ->
    require(no_write_is_lost, INCLUDES(log_of[node], acknowledged) || INCLUDES(acknowledged, log_of[node]));
    acknowledged = acknowledged | log_of[node]
  :: else
  fi
}

/* Restarts */

inline restart(node) {
  restarted = restarted | JUST(node);
  known_restarts[node] = known_restarts[node] | JUST(node);
  role[node] = rejoining;
  supporters[node] = 0
}

inline restore(node) {
  restored = restored | JUST(node);
  forgetful = forgetful | JUST(node);
  log_of[node] = 0;
  current_term[node] = 1;
  has_voted[node] = true;
  known_restarts[node] = 0;
  restart(node)
}

/* Step 1: a node asks the other voters for their terms and log ends. */
inline ask(node, voter) {
  hear(voter, node);
  hear(node, voter);
  inquiry[node].answered = inquiry[node].answered | JUST(voter);
  inquiry[node].taking_part = inquiry[node].taking_part | (role[voter] == rejoining -> 0 : JUST(voter));
  inquiry[node].term_of[voter] = current_term[voter];
  inquiry[node].end_of[voter] = log_of[voter];
  inquiry[node].told_to[voter] = must_reach[voter]
}

/* Step 2: it waits for all of them, or for a quorum that is not rejoining. */
#define ALL_ANSWERED(node) ((inquiry[node].answered | JUST(node)) == EVERYBODY)
#define ENOUGH_ANSWERED(node) (ALL_ANSWERED(node) || IS_QUORUM(inquiry[node].taking_part))

/* Step 3: it may have voted in the highest term that it is told. */
inline enter_told_term(node) {
  for (i : 0 .. NODES - 1) {
    if
    :: HAS(inquiry[node].answered, i) -> learn_term(node, inquiry[node].term_of[i])
    :: else
    fi
  }
#ifndef VOTING_AGAIN
  has_voted[node] = true;
#endif
  role[node] = follower
}

/* Sets `newest` and `holder`. Ends that others were only told of count unless their holders had time to answer.
   Otherwise an end that nobody has would pass from node to node for ever. */
inline find_newest_end(node, is_complete) {
  counted = inquiry[node].answered & ~passed_over[node];
  newest = 0;
  holder = 0;
  for (i : 0 .. NODES - 1) {
    if
    :: HAS(counted, i) ->
      newest = MAX(newest, inquiry[node].end_of[i]);
      newest = (is_complete -> newest : MAX(newest, inquiry[node].told_to[i]))
    :: else
    fi
  }
  for (i : 0 .. NODES - 1) {
    if
    :: !holder && HAS(counted, i) && inquiry[node].end_of[i] == newest -> holder = JUST(i)
    :: else
    fi
  }
  holder = (IS_QUORUM(counted & ~holder | JUST(node)) -> holder : 0)
}

inline clear_inquiry(node) {
  for (i : 0 .. NODES - 1) {
    inquiry[node].term_of[i] = 0;
    inquiry[node].end_of[i] = 0;
    inquiry[node].told_to[i] = 0
  }
  inquiry[node].answered = 0;
  inquiry[node].taking_part = 0
}

inline end_inquiry(node, is_complete) {
  enter_told_term(node);
  find_newest_end(node, is_complete);
  must_reach[node] = newest;
  awaited[node] = holder;
  note_caught_up(node);
  clear_inquiry(node)
}

/* A holder that answers but does not lead counts as silent. The next newest log may still have acknowledged writes
   that this node has forgotten, so only that holder is passed over. */
inline pass_over_holder(node) {
#if defined(DROPPING_ALL_ENDS)
  passed_over[node] = EVERYBODY
#elif defined(NEVER_PASSING_OVER)
  skip
#else
  passed_over[node] = passed_over[node] | holder
#endif
}

#define IS_WAITING(node) (HAS(WORKING, node) && (role[node] == rejoining || must_reach[node] != 0))

/* Ten seconds pass. Only fresh answers count beside a silence, so everybody else answers again. */
inline time_out(node) {
  for (j : 0 .. NODES - 1) {
    if
    :: j != node && !HAS(silent, j) -> ask(node, j)
    :: else
    fi
  }
  find_newest_end(node, true);
  if
  :: newest == must_reach[node] && (holder & awaited[node] & hung) -> pass_over_holder(node)
#ifndef PASSING_OVER_FOR_GOOD
  /* The logs have changed. A voter that was passed over may have recovered, and be the last to hold a write. */
  :: newest != must_reach[node] -> passed_over[node] = 0
#endif
  :: else
  fi;
  end_inquiry(node, true)
}

/* Service */

/* Each node needs one timeout to end its inquiry, one to drop outdated answers, and one for each failed holder. */
inline let_time_pass() {
  for (round : 1 .. 2 + NODES / 2) {
    for (asker : 0 .. NODES - 1) {
      if
      :: IS_WAITING(asker) -> time_out(asker)
      :: else
      fi
    }
  }
}

inline check_service() {
  is_electable = false;
  for (i : 0 .. NODES - 1) {
    votes = 0;
    for (j : 0 .. NODES - 1) {
      votes = votes | (TAKES_PART(j) && ACCEPTS(j, i) -> JUST(j) : 0)
    }
    is_electable = is_electable || HAS(votes, i) && IS_QUORUM(votes)
  }
  require(quorum_serves, is_electable)
}

/* What can happen */

#define MAY_RESTART(node) (HAS((RESTARTING) & WORKING & ~restarted, node) && COUNT(restarted) < RESTARTS)
/* Before any restart, a failed node is no different from a slow one. */
#define MAY_FAIL(node) (restarted && HAS((FAILING) & WORKING, node) && failures < FAILURES && CAN_SPARE(node))
#define MAY_CAMPAIGN(node) \
  (HAS(CAMPAIGNING, node) && campaigns < CAMPAIGNS && TAKES_PART(node) && ACCEPTS(node, node))
#define IS_HEARD_BY(node, voter) (TAKES_PART(node) && TAKES_PART(voter) && current_term[node] >= current_term[voter])

inline fail(node, failed) {
  failures++;
  failed = failed | JUST(node)
}

inline recover(node) {
  silent = silent & ~JUST(node);
  hung = hung & ~JUST(node)
}

proctype Node(byte self) {
  do
  :: d_step { MAY_CAMPAIGN(self) -> campaign(self) }
  :: d_step { role[self] == leader && TAKES_PART(self) && log_of[self] == JUST(0) -> append(self) }
  :: d_step { MAY_RESTART(self) -> restart(self) }
  :: d_step { MAY_RESTART(self) && CAN_SPARE(self) -> restore(self) }
  :: d_step { IS_WAITING(self) -> time_out(self) }
  :: d_step { MAY_FAIL(self) -> fail(self, silent) }
  :: d_step { MAY_FAIL(self) -> fail(self, hung) }
  :: d_step { !HAS(WORKING, self) -> recover(self) }
  od
}

proctype Link(byte self, peer) {
  do
  :: d_step { role[self] == candidate && IS_HEARD_BY(self, peer) -> ask_for_vote(self, peer) }
  :: d_step { role[self] == leader && IS_HEARD_BY(self, peer) -> replicate(self, peer) }
  :: d_step {
    SINGLE_ANSWERS && role[self] == rejoining && HAS(WORKING, self) && !HAS(silent, peer) ->
    ask(self, peer);
    if
    :: ENOUGH_ANSWERED(self) -> end_inquiry(self, ALL_ANSWERED(self))
    :: else
    fi
  }
  od
}

init {
  atomic {
    role[0] = leader;
    log_of[0] = JUST(0);
    supporters[0] = A;
    start_processes()
  }
  /* In any state, failures may become permanent. The working nodes must then be able to elect a leader. */
  do
  :: d_step {
    let_time_pass();
    check_service()
  }
  od
}
