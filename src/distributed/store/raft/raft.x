/*
 * Messages between members of a replicated log. Members have 64-bit ids; terms and indexes are those of the journal.
 * An entry is a command of the state machine, or nothing (a new leader's first), or the members from there on: see members.ts.
 */

const MEMBERS = 64;
const ENTRIES = 65536;
const ENTRY_BYTES = 8388608;
/** Of a snapshot, in one message. */
const CHUNK_BYTES = 1048576;

/** An entry of the log, with the term in which a leader appended it. */
struct entry {
  unsigned hyper term;                        /* @number */
  opaque data<ENTRY_BYTES>;
};

/** A member of a group, and the address at which the others reach it. */
struct member { hyper id; string name<63>; string address<64>; unsigned port; };

/** A quorum device, which has a vote and no data: see witness.ts. */
struct witness {
  string place<255>;                          /* ADDRESS:PORT of a witness process, or the path of a folder that all voters reach */
  unsigned hyper number;                      /* @number the entry that added it: what it knows from before that is void */
  hyper holders<MEMBERS>;                     /* who may go on with it; nobody while a majority of the voters is there */
  unsigned hyper since;                       /* @number the entry that says so */
};

/** A group's configuration. During joint consensus, a majority of the old voters and of the new ones is needed. */
struct members {
  member all<MEMBERS>;                        /* every member that receives the log */
  hyper voters<MEMBERS>;
  hyper leaving<MEMBERS>;                     /* the voters before, while both groups count; else empty */
  hyper removed<MEMBERS>;                     /* of all: gone as soon as only one group counts */
  witness *witness;
  unsigned level;                             /* all of them know the commands of this level: see ../protocol/levels.ts */
};

enum raft_kind {
  RAFT_PRE_VOTE = 0, RAFT_PRE_VOTED = 1,      /* whether one would be elected: asked before a term begins */
  RAFT_VOTE = 2, RAFT_VOTED = 3,
  RAFT_APPEND = 4, RAFT_APPENDED = 5,         /* without entries: a heartbeat */
  RAFT_TIMEOUT_NOW = 6,                       /* the leader wants this member to take over */
  RAFT_RECOVERED = 7                          /* the member has all again that it may have forgotten */
};

struct ask_vote {
  unsigned hyper last_index;                  /* @number */
  unsigned hyper last_term;                   /* @number */
  bool is_transfer;                           /* the leader asked for it: nobody has to be loyal to it */
};
struct append {
  unsigned hyper previous_index;              /* @number */
  unsigned hyper previous_term;               /* @number */
  unsigned hyper commit;                      /* @number */
  unsigned hyper round;                       /* @number the answer repeats it: who confirms this round confirms the leader */
  entry entries<ENTRIES>;
};
struct appended {
  bool is_accepted;
  unsigned hyper index;                       /* @number accepted: durable there up to here; else where to try again */
  unsigned hyper term;                        /* @number refused: the term of what the member has there */
  unsigned hyper round;                       /* @number */
  unsigned forgot;                            /* not 0: it has lost entries, and may have lost votes, since the start with this number; with 2^31 added, no votes */
};

union raft_body switch (raft_kind kind) {
case RAFT_PRE_VOTE: ask_vote pre_vote;
case RAFT_PRE_VOTED: bool pre_voted;
case RAFT_VOTE: ask_vote vote;
case RAFT_VOTED: bool voted;
case RAFT_APPEND: append append;
case RAFT_APPENDED: appended appended;
case RAFT_TIMEOUT_NOW: void;
case RAFT_RECOVERED: unsigned forgot;         /* as the member said */
};

/** A message from one member to another. */
struct raft_message {
  hyper from;
  hyper to;
  unsigned hyper term;                        /* @number of the sender; of a pre-vote: the one that it would begin */
  raft_body body;
};

struct message_batch {
  hyper cluster;
  member from;                                /* one that was just added knows nobody yet */
  raft_message messages<1024>;
};

/** A chunk of a snapshot, in order. The first has the number 0. */
struct snapshot_chunk {
  hyper cluster;
  hyper from;
  hyper to;
  unsigned hyper term;                        /* @number of the sender */
  unsigned hyper index;                       /* @number the last entry that the snapshot has */
  unsigned hyper index_term;                  /* @number */
  unsigned number;
  opaque bytes<CHUNK_BYTES>;
  bool ends_part;                             /* a part of the snapshot is complete */
  bool is_last;                               /* so is all of it */
};

enum receive_status {
  RECEIVED = 0, OTHER_CLUSTER = 1, NOT_A_MEMBER = 2, OUT_OF_ORDER = 3,
  SNAPSHOT_COMPLETE = 4                       /* of a snapshot */
};
struct batch_reply { receive_status status; raft_message messages<1024>; };  /* messages for the caller */

program RAFT {
  version RAFT_V1 {
    batch_reply RAFT_SEND(message_batch) = 1;  /* @idempotent */
    receive_status RAFT_SNAPSHOT_CHUNK(snapshot_chunk) = 2; /* @idempotent */
    unsigned RAFT_LEVEL(void) = 3;            /* @idempotent of commands, which this member knows */
  } = 1;
} = 0x20706e02;
