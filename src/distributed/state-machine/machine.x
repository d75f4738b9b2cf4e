/*
 * What clients and operators ask the members of a replicated state machine. Among themselves, the members use RAFT.
 * The types and procedures for members are those of store.x.
 */

const NAME_BYTES = 255;
const REASON_BYTES = 4096;
const BATCH_CALLS = 1024;

typedef string refusal<64>;

struct leader_reply { string address<64>; unsigned port; };
struct member_info {
  hyper id;
  string name<63>;
  string address<64>;
  unsigned port;
  bool votes;
  bool leads;
  unsigned hyper behind;                      /* @number */
  bool silent;
};
enum member_stage { ALONE = 0, WAITING = 1, FOLLOWING = 2, LEADING = 3 };
struct members_reply {
  hyper cluster;
  hyper self;
  string name<63>;
  string address<64>;
  unsigned port;
  member_stage stage;
  unsigned hyper term;                        /* @number */
  member_info members<64>;
  string witness<255>;
  bool witness_silent;
};
enum member_action { ADD_MEMBER = 0, REMOVE_MEMBER = 1, TRANSFER_LEADERSHIP = 2, SET_WITNESS = 3 };
struct member_request { member_action wish; string name<63>; string address<255>; unsigned port; };

/** What a member runs. */
struct describe_reply {
  string machine<NAME_BYTES>;
  unsigned machine_version;
  bool may_found;                             /* it is the first of the members that it lists, or has yet to find out */
  string fault<REASON_BYTES>;                 /* why its state or version keeps it from serving; empty if nothing does */
  string founding<REASON_BYTES>;              /* what it waits for before its group begins; empty if nothing */
  members_reply group;
};

/** The definition that a client has. Every call carries it. */
struct machine_label { string machine<NAME_BYTES>; unsigned machine_version; };
/** Arguments and replies are encoded as calls.ts describes. */
typedef opaque encoded<>;

struct numbered_call {
  unsigned hyper number;                      /* @number from 1 in each session; a retry has the same */
  string name<NAME_BYTES>;
  unsigned argument_bytes;
};
struct commands_request {
  machine_label label;
  unsigned hyper session;                     /* @number */
  unsigned hyper first_open;                  /* @number the client has the replies to all lower numbers, or gave up */
  numbered_call calls<BATCH_CALLS>;
  encoded all_arguments;                      /* one after the other, so that the leader needs one buffer for them */
};
struct query_call { string name<NAME_BYTES>; encoded argument; };
struct queries_request { machine_label label; query_call calls<BATCH_CALLS>; };
struct timed_queries_request {
  machine_label label;
  query_call calls<BATCH_CALLS>;
  bool is_slow;                               /* the first call got no reply before, and asks for its whole time */
};
typedef unsigned hyper wait_number;           /* @number counts a client's requests to wait */
struct wait_request {
  machine_label label;
  wait_number number;
  query_call call;
  encoded known;                              /* the reply that the client has */
};
struct close_request {
  machine_label label;
  unsigned hyper session;                     /* @number */
};

/** The reasons are in refusal.ts. */
struct machine_refusal { refusal reason; string detail<REASON_BYTES>; bool may_have_run; };
union calls_reply switch (bool is_done) {
case TRUE: encoded replies<BATCH_CALLS>;      /* of the first calls, as many as fit: the client repeats the others */
case FALSE: machine_refusal refusal;
};
union open_reply switch (bool is_done) {
case TRUE: unsigned hyper session;            /* @number */
case FALSE: machine_refusal refusal;
};

struct report_request {
  hyper cluster;
  hyper member;
  unsigned hyper index;                       /* @number of a checkpoint's entry */
};

typedef string command_name<NAME_BYTES>;
enum trial_outcome { UNTRIED = 0, PASSED = 1, FAILED = 2 };
/** What a member can run. */
struct capabilities_reply {
  hyper member;
  unsigned format;                            /* the highest format of the log */
  unsigned machine_version;                   /* the highest that it has */
  bool can_run;                               /* it has the version that was asked for, and applies the log */
  command_name commands<>;                    /* of that version */
  trial_outcome trial;                        /* of its last migration of a copy to that version */
  unsigned hyper tried_after;                 /* @number how many commands had run then */
};

typedef unsigned hyper log_index;             /* @number */
struct stopping_request { hyper cluster; hyper member; };
struct save_request {
  machine_label label;
  hyper id;                                   /* of this backup, chosen by the caller */
  unsigned number;                            /* of the part, from 0 */
};
struct saved_part { bool is_ready; bool is_end; encoded data; };
union save_reply switch (bool is_done) {
case TRUE: saved_part part;
case FALSE: machine_refusal refusal;
};
enum load_step { LOAD_BEGIN = 0, LOAD_CHUNK = 1, LOAD_CHECK = 2, LOAD_COMMIT = 3, LOAD_ABORT = 4 };
/** The log stores it, so it must not change. */
struct load_request {
  machine_label label;
  hyper id;                                   /* of this load, chosen at random by the caller */
  unsigned number;                            /* of the request, from 0; a retry has the same */
  load_step step;
  bool replaces;                              /* even if the group has run commands */
  opaque chunk<262144>;
};
union load_reply switch (bool is_done) {
case TRUE: void;
case FALSE: machine_refusal refusal;
};

typedef hyper wall_ms;                        /* @number since 1970 */

program MACHINE {
  version MACHINE_V1 {
    describe_reply MACHINE_DESCRIBE(void) = 1;                      /* @idempotent */
    open_reply MACHINE_OPEN_SESSION(machine_label) = 2;
    calls_reply MACHINE_COMMANDS(commands_request) = 3;
    calls_reply MACHINE_QUERIES(queries_request) = 4;             /* @idempotent */
    void MACHINE_CLOSE_SESSION(close_request) = 5;                /* @idempotent */
    encoded MACHINE_REPORT(report_request) = 6;                   /* @idempotent digests of the state; empty if not yet there */
    capabilities_reply MACHINE_CAPABILITIES(unsigned) = 7;         /* @idempotent takes a version; 0.7.0 lacks it */
    wall_ms MACHINE_CLOCK(void) = 8;                              /* @idempotent 0.7.0 lacks it */
    calls_reply MACHINE_AWAIT_CHANGE(wait_request) = 9;           /* @idempotent without a reply, ask again; 0.7.0 lacks it */
    void MACHINE_CANCEL_WAIT(wait_number) = 10;                   /* @idempotent on the connection of the wait */
    log_index MACHINE_STOPPING(stopping_request) = 12;            /* @idempotent compares the states now; 0 if not. 0.7.0 lacks it */
    calls_reply MACHINE_TIMED_QUERIES(timed_queries_request) = 13; /* @idempotent no reply: the first is slow. 0.7.0 lacks it */
    leader_reply MACHINE_LEADER(void) = 18;                       /* @idempotent */
    members_reply MACHINE_MEMBERS(void) = 19;                     /* @idempotent */
    refusal MACHINE_FOUND(void) = 20;                             /* begins a new group, which has this member alone */
    refusal MACHINE_CHANGE_MEMBERS(member_request) = 21;          /* asks the leader */
    save_reply MACHINE_SAVE(save_request) = 22;                   /* asks the leader for one part of a backup */
    load_reply MACHINE_LOAD(load_request) = 23;                   /* one step of a restore */
  } = 1;
} = 0x20706e12;
