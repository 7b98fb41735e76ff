/* Rule 5 of eras: a follower trusts its committed entries only once it has committed one of its term's era.

   A leader of era 1 meets one follower. The search begins with every pair of logs, commit indexes and compactions.
   The follower may have committed a rival history in era 0, even in the same terms as the cluster. That no rival
   leads in era 1 is assumed here, and checked in eras.pml.

   There is no queue of messages. Instead, whatever the leader could have sent in its term may arrive at any time.
   That covers lost, delayed, reordered, duplicated and partial appends. */

#ifndef LENGTH
#define LENGTH 4  /* of a log, before padding */
#endif
#ifndef BATCH
#define BATCH 2   /* the most entries in an append */
#endif

#include "common.pml"

/* Properties */
bool acknowledged_logs_are_equal = true;
bool reads_are_from_the_cluster = true;
bool contradictions_are_real = true;
bool follower_catches_up = true;

/* Witnesses */
bool never_reads_after_setting_aside = true;

/* Entries have the terms 1, 2, 10 and 11. */
#define OLD_TERM 2
#define LEADER_TERM 11

typedef Log {
  byte term_at[LENGTH + 2];
  byte start;  /* Entries through here are compacted. Only the last one's term and hash are still known. */
  byte commit;
  byte last
}
Log leader;
Log follower;

/* The logs are equal through this index and no further. Hashes are chained, so it stands for all of them. */
byte shared;
#define SAME_HASH(index) ((index) <= shared)
#define SAME_TERM(index) (follower.term_at[index] == leader.term_at[index])
#define IS_DIVERGENT (follower.commit > shared)

byte follower_term;
bool is_contradicted;  /* The follower ignores the leader's messages and waits for a snapshot. */
bool is_installing;    /* It has taken a rival's snapshot, and ignores appends until that is installed. */
bool has_set_aside;
byte acknowledged;     /* The highest index in any acknowledgement. The leader's match index may lag behind it. */

#define HAS_COMMITTED_IN_ERA (ERA(follower.term_at[follower.commit]) >= ERA(follower_term))

/* The rule, and the mistakes that can be planted in it */

#ifdef BLIND_ACKNOWLEDGEMENT
#define MUST_COMPARE false
#else
#define MUST_COMPARE (!HAS_COMMITTED_IN_ERA)
#endif

/* Terms never fall along a log, so a later term below the commit index belongs to another history. */
#ifdef CONTRADICTING_LATE_APPENDS
#define IS_TOO_NEW(index) (leader.term_at[index] >= follower.term_at[follower.commit])
#else
#define IS_TOO_NEW(index) (leader.term_at[index] > follower.term_at[follower.commit])
#endif

#ifdef READING_BEFORE_COMPARING
#define MAY_READ true
#else
#define MAY_READ HAS_COMMITTED_IN_ERA
#endif

/* A rival's snapshot would replace entries that the follower has acknowledged to the leader. */
#ifdef ANY_SNAPSHOT
#define TAKES_RIVAL_SNAPSHOT true
#else
#define TAKES_RIVAL_SNAPSHOT (ERA(OLD_TERM) >= ERA(follower_term))
#endif

/* The term may have changed since the follower took the snapshot. */
#ifdef ACKNOWLEDGING_SNAPSHOT
#define ACKNOWLEDGES_SNAPSHOT true
#else
#define ACKNOWLEDGES_SNAPSHOT HAS_COMMITTED_IN_ERA
#endif

/* If both logs are compacted through the commit index, an append's previous entry is all that can be compared. */
#ifdef REJECTING_AT_COMMIT
#define CONTRADICTS_AT(index) (SAME_TERM(index) && (index) == follower.commit)
#else
#define CONTRADICTS_AT(index) ((index) == follower.commit)
#endif

/* Within one history, equal terms with different hashes mean damage. But two histories may use the same term. */
#ifdef KEEPING_RIVAL_TAIL
#define LOOKS_DAMAGED(index) SAME_TERM(index)
#else
#define LOOKS_DAMAGED(index) (SAME_TERM(index) && HAS_COMMITTED_IN_ERA)
#endif

/* The follower's reply, and other values that last for only one step */
mtype = { none, matched, rejected, differs };
hidden byte reply, reply_index, i, round, probed, probe_end;

/* The follower */

inline acknowledge(index) {
  reply = matched;
  reply_index = index;
  acknowledged = MAX(acknowledged, reply_index)
}

inline reject(hint) {
  reply = rejected;
  reply_index = hint
}

inline contradict() {
  require(contradictions_are_real, IS_DIVERGENT);
  is_contradicted = true;
  reply = differs
}

inline adopt_log_through(index) {
  for (i : 1 .. LENGTH + 1) {
    follower.term_at[i] = (i <= index -> leader.term_at[i] : 0)
  }
  follower.last = index;
  shared = index
}

inline refuse_previous(previous) {
  if
  :: CONTRADICTS_AT(previous) -> contradict()
  :: previous > follower.commit && LOOKS_DAMAGED(previous) -> reply = differs
  :: else ->
    reply_index = MIN(previous, follower.last);
    do
    :: reply_index > follower.commit && follower.term_at[reply_index] > leader.term_at[previous] -> reply_index--
    :: else -> break
    od;
    reject(reply_index)
  fi
}

inline take_entries(previous, end, told_commit) {
  /* The first entry that is new or visibly different. Compacted entries cannot be compared. */
  i = MAX(MAX(previous, shared) + 1, follower.start);
  if
  :: i <= end && i <= follower.commit -> contradict()
  :: i <= end && i > follower.commit && LOOKS_DAMAGED(i) -> reply = differs
  :: else ->
    if
    :: i <= end -> adopt_log_through(end)
    :: else
    fi;
    follower.commit = MAX(follower.commit, MIN(told_commit, end));
    i = MAX(end, follower.commit);
    acknowledge(i)
  fi
}

/* The append has the leader's entries after `previous`, through `end`. */
inline receive_append(previous, end, told_commit) {
  if
  :: MUST_COMPARE && end < follower.commit ->
    if
    :: IS_TOO_NEW(end) -> contradict()
    :: else -> reject(follower.commit)
    fi
  :: previous >= follower.commit && !SAME_HASH(previous) -> refuse_previous(previous)
  :: else -> take_entries(previous, end, told_commit)
  fi
}

inline receive_heartbeat(told_commit) {
  if
  :: told_commit <= follower.last -> follower.commit = MAX(follower.commit, told_commit)
  :: else
  fi
}

inline finish_snapshot(index) {
  follower.start = index;
  follower.commit = index;
  if
  :: ACKNOWLEDGES_SNAPSHOT && follower_term == LEADER_TERM -> acknowledge(index)
  :: else
  fi
}

inline install_snapshot(index) {
  if
  :: !SAME_HASH(index) -> adopt_log_through(index)
  :: else
  fi;
  has_set_aside = has_set_aside || is_contradicted;
  is_contradicted = false;
  finish_snapshot(index)
}

/* The rival's history leaves the follower's after its commit index. */
inline install_rival_snapshot(index) {
  for (i : follower.commit + 1 .. LENGTH + 1) {
    follower.term_at[i] = (i <= index -> OLD_TERM : 0)
  }
  follower.last = index;
  shared = MIN(shared, follower.commit);
  is_installing = false;
  finish_snapshot(index)
}

/* A read waits until the leader's commit index is applied, and then sees all that the follower has committed. */
inline read() {
  require(reads_are_from_the_cluster, !IS_DIVERGENT);
  witness(never_reads_after_setting_aside, has_set_aside)
}

/* The leader, once the network has healed */

inline append_entry() {
  leader.last++;
  leader.term_at[leader.last] = LEADER_TERM
}

/* The other voters commit the padding: within the bound, they are a quorum without a divergent follower. */
inline pad_beyond_follower() {
  do
  :: leader.last <= follower.commit -> append_entry()
  :: else -> break
  od;
  leader.commit = leader.last
}

inline probe(match, batch) {
  probe_end = MIN(probed + batch, leader.last);
  receive_append(probed, probe_end, leader.commit);
  if
  :: reply == matched ->
    match = MIN(reply_index, leader.last);
    probed = match
  :: reply == rejected && reply_index > probed -> probed = MIN(reply_index, leader.last)
  :: reply == rejected && reply_index <= probed ->
    probed = MIN(reply_index, probed - 1);
    do
    :: probed >= leader.start && leader.term_at[probed] > follower.term_at[reply_index] -> probed--
    :: else -> break
    od;
    probed = MAX(probed, match)
  :: reply == differs -> probed = match
  fi
}

inline send_snapshot() {
  if
  :: leader.commit > follower.commit -> install_snapshot(leader.commit)
  :: leader.commit <= follower.commit && leader.commit > follower.start && !SAME_HASH(leader.commit) -> contradict()
  :: else
  fi;
  probed = leader.commit
}

/* The rounds are enough to walk back along the whole log and forward again. */
inline catch_up(match, first_probe, batch) {
  probed = first_probe;
  for (round : 1 .. 2 * LENGTH + 2) {
    if
    :: is_contradicted ->
      pad_beyond_follower();
      send_snapshot()
    :: !is_contradicted && probed < leader.start -> send_snapshot()
    :: else -> probe(match, batch)
    fi
  }
  require(follower_catches_up, match == leader.last && shared == leader.last)
}

/* The initial states */

inline choose_term(chosen, previous_term) {
  if
  :: previous_term <= 1 -> chosen = 1
  :: previous_term <= OLD_TERM -> chosen = OLD_TERM
  :: chosen = FIRST_TERM(1)
  fi
}

inline choose_logs() {
  do
  :: leader.last < LENGTH - 1 ->
    choose_term(leader.term_at[leader.last + 1], leader.term_at[leader.last]);
    leader.last++
  :: break
  od;
  choose(leader.commit, 0, leader.last);
  choose(shared, 0, leader.last);
  adopt_log_through(shared);
  append_entry();
  do
  :: follower.last < LENGTH ->
    choose_term(follower.term_at[follower.last + 1], follower.term_at[follower.last]);
    follower.last++
  :: break
  od;
  choose(follower.commit, 0, follower.last);
  follower_term = MAX(OLD_TERM, follower.term_at[follower.last])
}

/* Era 1 has only one history, so Raft's Leader Completeness and Log Matching hold for a log that reaches it. */
inline check_logs(are_possible) {
  are_possible = ERA(follower_term) == 0 || !IS_DIVERGENT;
  for (i : shared + 1 .. follower.last) {
    are_possible = are_possible && !(SAME_TERM(i) && ERA(follower.term_at[i]) == 1)
  }
}

#define LISTENS (follower_term == LEADER_TERM && !is_contradicted && !is_installing)
#define LEADER_ANSWERS_READS (leader.term_at[leader.commit] == LEADER_TERM)

/* What a step chooses. It is cleared afterwards, so that it does not multiply the states. */
byte position, count, sent_commit, known_match;

inline take_any_step() {
  if
  :: follower_term = LEADER_TERM
  :: leader.last < LENGTH -> append_entry()
  :: leader.commit < leader.last -> leader.commit++
  :: follower.start < follower.commit -> follower.start++
  :: LISTENS ->
    choose(position, 0, leader.last);
    choose(count, 0, MIN(BATCH, leader.last - position));
    choose(sent_commit, 0, leader.commit);
    d_step { receive_append(position, position + count, sent_commit) }
  :: LISTENS ->
    choose(sent_commit, 0, MIN(acknowledged, leader.commit));
    receive_heartbeat(sent_commit)
  :: LISTENS && MAY_READ && LEADER_ANSWERS_READS && follower.commit >= leader.commit -> read()
  :: follower_term == LEADER_TERM && !is_installing && follower.commit < leader.commit ->
    choose(position, follower.commit + 1, leader.commit);
    d_step { install_snapshot(position) }
  :: TAKES_RIVAL_SNAPSHOT && follower.commit < LENGTH -> is_installing = true
  :: is_installing ->
    choose(position, follower.commit + 1, LENGTH);
    d_step { install_rival_snapshot(position) }
  fi
}

inline end_step() {
  require(acknowledged_logs_are_equal, acknowledged <= shared);
  position = 0;
  count = 0;
  sent_commit = 0;
  known_match = 0
}

/* Lost and late replies may have left the leader probing anywhere. It may also have compacted its log by now. */
inline heal() {
  choose(leader.start, 0, leader.commit);
  choose(known_match, 0, acknowledged);
  choose(position, known_match, leader.last);
  choose(count, 1, BATCH);
  d_step { catch_up(known_match, position, count) }
}

init {
  bool may_begin;
  atomic {
    choose_logs();
    check_logs(may_begin)
  }
  may_begin;
  do
  :: atomic {
    take_any_step();
    end_step()
  }
  :: atomic {
    follower_term == LEADER_TERM && !is_installing;
    heal();
    end_step();
    break
  }
  od
}
