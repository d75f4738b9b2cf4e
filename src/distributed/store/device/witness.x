/*
 * What members of a replicated log ask a quorum device, and what the device keeps. It has a vote and no data: see rule.ts.
 * A log ends with a term and a subterm. A leader begins another subterm whenever other members have to have its entries.
 */

const HOLDERS = 64;

struct log_end {
  unsigned hyper term;                        /* @number */
  unsigned hyper subterm;                     /* @number */
};

struct device_state {
  hyper cluster;
  unsigned hyper number;                      /* @number of all devices that the cluster has had */
  unsigned hyper revision;                    /* @number one more with each change */
  unsigned hyper term;                        /* @number */
  hyper vote;                                 /* who has it in this term; 0 for nobody */
  log_end last;                               /* of the last entry that a leader told of */
  hyper holders<HOLDERS>;                     /* half of the members, within these, have all that was acknowledged since */
};

enum question_kind { LOOK = 0, VOTE = 1, HOLD = 2 };

struct candidacy {
  unsigned hyper term;                        /* @number */
  hyper candidate;
  log_end last;
  hyper votes<HOLDERS>;                       /* those that it has, its own too */
  bool is_trial;                              /* whether it would be elected: nothing changes */
};
struct holding {
  hyper leader;
  log_end last;                               /* the first entry of this subterm, so of the leader's term */
  hyper holders<HOLDERS>;
  bool is_whole;                              /* every voter has this entry, which is younger than the leader's last look at the device */
};

union question switch (question_kind kind) {
case LOOK: void;
case VOTE: candidacy vote;
case HOLD: holding hold;
};

enum verdict {
  YES = 0,
  EMPTY = 1,                                  /* it knows nothing that counts any more: a leader whom all follow tells it */
  OLD_TERM = 2,
  HAS_VOTED = 3,                              /* for somebody else, in this term */
  OLD_LOG = 4                                 /* acknowledged entries may be missing there */
};

struct ask {
  hyper cluster;
  unsigned hyper number;                      /* @number of the device, as in its state */
  unsigned hyper seen;                        /* @number the latest revision that the member knows of */
  question question;
};
struct answer {
  verdict verdict;
  unsigned hyper revision;                    /* @number */
  unsigned hyper term;                        /* @number */
};

program WITNESS {
  version WITNESS_V1 {
    answer ASK(ask) = 1;                      /* @idempotent */
  } = 1;
} = 0x20706e04;
