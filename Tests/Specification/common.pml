/* What the models share. */

/* SPIN cannot pass these to an inline. */
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))

/* Terms are written in decimal: 12 is count 2 of era 1. */
#define ERA(term) ((term) / 10)
#define FIRST_TERM(era) ((era) * 10)

/* A set has one bit for each member. A to E are the sets of one node, so A+B has two. */
#define A 1
#define B 2
#define C 4
#define D 8
#define E 16
#define EVERYBODY ((1 << NODES) - 1)
#define JUST(member) (1 << (member))
#define HAS(set, member) (((set) >> (member)) & 1)
#define INCLUDES(set, subset) (((subset) & ~(set)) == 0)
#define COUNT(nodes) (HAS(nodes, 0) + HAS(nodes, 1) + HAS(nodes, 2) + HAS(nodes, 3) + HAS(nodes, 4))
#define IS_MAJORITY(nodes, voters) (2 * COUNT((nodes) & (voters)) > COUNT(voters))

/* A property is a variable that must stay true, so that SPIN names it when it fails. -DONLY=name ignores the others.
   A witness marks a situation that must be reachable. With -DONLY=name, SPIN looks for it as for an error. */
#ifdef ONLY
#define require(property, condition) property = (condition); assert(ONLY); property = true
#define witness(never_happens, condition) require(never_happens, !(condition))
#else
#define require(property, condition) property = (condition); assert(property)
#define witness(never_happens, condition) skip
#endif

#define choose(variable, lowest, highest) \
  variable = lowest; \
  do \
  :: variable < highest -> variable++ \
  :: break \
  od; \
  skip

#ifdef NODES
/* Starts a process for what each node does alone, and one for what it does with each peer. */
inline start_processes() {
  byte one, another;
  for (one : 0 .. NODES - 1) {
    run Node(one);
    for (another : 0 .. NODES - 1) {
      if
      :: one != another -> run Link(one, another)
      :: else
      fi
    }
  }
}
#endif
