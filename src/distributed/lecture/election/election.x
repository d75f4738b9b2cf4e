/*
 * The messages between the members of an election, and its progress for users. Members are numbered in the order of their list, from 0.
 */

const MEMBERS = 30;
const STEPS = 256;

enum vote_kind { NOMINATE = 0, ACKNOWLEDGE = 1, ANNOUNCE = 2, AGREE = 3, ELECTED = 4 };

struct vote {
  unsigned group;                             /* checksum of the members and their rule: others do not belong together */
  unsigned election;                          /* elections are numbered from 1 */
  int from;
  int to;
  unsigned hyper time;                        /* @number of all that its sender knows of; see `step` */
  vote_kind kind;
  unsigned round;
  int who;                                    /* nominated, announced, elected, or agreed to before; -1 for nobody */
  unsigned agreed_round;                      /* of an acknowledgment: when its sender agreed to that; 0 for never */
  unsigned hears;                             /* of a nomination: whom its sender hears, a bit each */
  bool is_over;                               /* of a nomination: its sender waits for nothing in this round */
};

enum step_kind {
  ENTERS = 0, NOMINATES = 1, JUDGES = 2, HAS_MAJORITY = 3, ANNOUNCES = 4, AGREES = 5, HAS_QUORUM = 6, HEARS_WINNER = 7,
  GIVES_UP = 8, GOES_ON = 9
};

/** Something that a member did. */
struct step {
  unsigned hyper time;                        /* @number a Lamport clock: causes have smaller numbers than what they cause */
  unsigned election;
  unsigned round;
  int member;
  step_kind kind;
  int who;                                    /* who is nominated, judged best, announced, or elected; -1 for nobody */
  int by;                                     /* whose nomination or announcement it is; -1 for nobody's */
  unsigned members;                           /* who acknowledged, or who agrees: a bit each */
};

struct progress_request {
  unsigned hyper time;                        /* @number whatever happens after the answer has a larger one */
  unsigned hyper after;                       /* @number steps with larger numbers are wanted */
};

typedef string member_name<63>;

struct progress_reply {
  member_name names<MEMBERS>;
  int self;
  string rule<15>;
  unsigned election;                          /* the last one that it knows of; 0 for none */
  unsigned round;
  int winner;                                 /* -1 while there is none */
  step steps<STEPS>;                          /* in order; the oldest are forgotten */
};

enum receive_status { RECEIVED = 0, OTHER_GROUP = 1, NOT_READY = 2 };

program ELECTION {
  version ELECTION_V1 {
    receive_status ELECTION_SEND(vote) = 1;    /* @idempotent */
    unsigned ELECTION_CALL(void) = 2;         /* begins an election unless one is under way; its number */
    progress_reply ELECTION_PROGRESS(progress_request) = 3; /* @idempotent */
  } = 1;
} = 0x20706e03;
