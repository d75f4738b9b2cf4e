/*
 * Keys with revisions, in the data model of etcd version 3: what a store's log holds, and what its clients say.
 * A key is bytes, each a character of a string. Revisions and ids have 64 bits.
 */

/** Largest size of a key, in bytes. */
const KEY_BYTES = 65536;
/** With what it was before, a value fits into one message. */
const VALUE_BYTES = 1572864;
/** Of one transaction. */
const OPERATIONS = 65536;

/** A key, as text. */
typedef string key<KEY_BYTES>;                /* @latin1 */

/** A key with its value and its revisions. */
struct key_value {
  key key;
  opaque value<VALUE_BYTES>;
  hyper create_revision;                      /* when the key was made; 0 if it does not exist */
  hyper mod_revision;                         /* when it was last changed, or deleted */
  hyper changes;                              /* since it was made, with that; 0 if it does not exist */
  hyper lease;                                /* the lease that it ends with; 0 for none */
};

/**
 * The direction in which a read sorts its keys: `SORT_ASCENDING` (1) or `SORT_DESCENDING` (2). The default,
 * `SORT_NONE` (0), also ascends.
 */
enum sort_order { SORT_NONE = 0, SORT_ASCENDING = 1, SORT_DESCENDING = 2 };
/**
 * The property by which a read sorts its keys: `SORT_KEY` (0, the default), `SORT_CHANGES` (1), `SORT_CREATE` (2, by
 * `createRevision`), `SORT_MOD` (3, by `modRevision`) or `SORT_VALUE` (4).
 */
enum sort_target { SORT_KEY = 0, SORT_CHANGES = 1, SORT_CREATE = 2, SORT_MOD = 3, SORT_VALUE = 4 };

/** A read of one key, or of a range of keys. */
struct range {
  key key;
  key end;                                    /* empty: this key alone; "\0": all from it on; else all before `end` */
  hyper limit;                                /* 0 for none */
  unsigned bytes;                             /* stop, and count, when the answer has so many; 0 for never. Only in ascending order of keys */
  hyper revision;                             /* 0 for the present */
  sort_order order;
  sort_target target;
  bool keys_only;
  bool count_only;
  hyper min_mod_revision;                     /* these four: 0 for no limit */
  hyper max_mod_revision;
  hyper min_create_revision;
  hyper max_create_revision;
};

/** A step that sets the value of a key. */
struct put {
  key key;
  opaque value<VALUE_BYTES>;
  hyper lease;
  bool previous;                              /* answer what the key was before */
  bool keep_value;                            /* change the lease alone; the key must exist */
  bool keep_lease;                            /* change the value alone; the key must exist */
};

/** A step that removes one key, or a range of keys. */
struct remove {
  key key;
  key end;                                    /* as in a range */
  bool previous;
};

/** The relation that a condition of a transaction tests. */
enum comparison { EQUAL = 0, GREATER = 1, LESS = 2, NOT_EQUAL = 3 };
/** The property of a key that a condition of a transaction examines. */
enum compare_target {
  COMPARE_CHANGES = 0, COMPARE_CREATE = 1, COMPARE_MOD = 2, COMPARE_VALUE = 3, COMPARE_LEASE = 4,
  COMPARE_CHANGED = 5                         /* the last change or deletion of any key in the range */
};

/** Of one key, or of all in a range. */
struct compare {
  key key;
  key end;
  comparison result;
  compare_target target;
  hyper number;                               /* to compare with; unused for values */
  opaque value<VALUE_BYTES>;
};

/** The kinds of steps of a transaction. */
enum operation_kind { RANGE = 0, PUT = 1, REMOVE = 2, TXN = 3 };

/** One step of a transaction. */
union operation switch (operation_kind kind) {
case RANGE: range range;
case PUT: put put;
case REMOVE: remove remove;
case TXN: txn txn;
};

/** Done as one, with one revision: `success` if all comparisons hold, else `failure`. */
struct txn {
  compare compares<OPERATIONS>;
  operation success<OPERATIONS>;
  operation failure<OPERATIONS>;
};

/** The keys that a read has found. */
struct range_result {
  key_value values<>;
  bool more;                                  /* `limit` or `bytes` left some out */
  hyper count;                                /* in the range, without limit and filters; up to where `bytes` ended it */
};

/** The result of setting a key. */
struct put_result { key_value *previous; };
/** The number of removed keys, and their last values if the step asked for them. */
struct remove_result { hyper removed; key_value previous<>; };

/** The result of one step of a transaction. */
union operation_result switch (operation_kind kind) {
case RANGE: range_result range;
case PUT: put_result put;
case REMOVE: remove_result remove;
case TXN: txn_result txn;
};

/** Whether the conditions of a transaction held, and the results of the steps that ran. */
struct txn_result { bool succeeded; operation_result results<>; };

const COOKIE_BYTES = 16;

/** Shows that its sender holds a lease. */
struct holder {
  hyper lease;
  opaque cookie[COOKIE_BYTES];
};

/** A lease lasts as long as its holder renews it. When it ends, its keys are removed. */
struct grant {
  hyper lease;
  unsigned hyper ttl_ms;                      /* @number */
  opaque cookie[COOKIE_BYTES];
  bool savepoint;                             /* if it ends unfinished, what was changed under it returns to what it was */
};

/* Users and roles. A role is also a group. */

const SALT_BYTES = 16;
const HASH_BYTES = 32;
const TOKEN_KEY_BYTES = 32;
typedef string auth_name<256>;

/** scrypt (RFC 7914) with N = 2^cost, r = 8, p = 1. */
struct password_hash { unsigned cost; opaque salt[SALT_BYTES]; opaque hash[HASH_BYTES]; };
/** A user without a password is identified only by a certificate. */
struct user_record { auth_name name; password_hash *password; auth_name roles<>; };
struct key_permission { key key; key end; bool reads; bool writes; };
struct role_record { auth_name name; key_permission permissions<>; };
struct people_records { bool is_enforced; user_record users<>; role_record roles<>; };

struct new_password { auth_name user; password_hash *password; };
struct role_of_user { auth_name user; auth_name role; };
struct permission_of_role { auth_name role; key_permission permission; };

enum auth_change_kind {
  ENFORCE = 0, ADD_USER = 1, REMOVE_USER = 2, SET_PASSWORD = 3, GRANT_ROLE = 4, REVOKE_ROLE = 5, ADD_ROLE = 6,
  REMOVE_ROLE = 7, PERMIT = 8, REPLACE_RECORDS = 9
};
union auth_change switch (auth_change_kind kind) {
case ENFORCE: bool is_enforced;
case ADD_USER: user_record user;
case REMOVE_USER: auth_name removed_user;
case SET_PASSWORD: new_password new_password;
case GRANT_ROLE: role_of_user granted;
case REVOKE_ROLE: role_of_user revoked;
case ADD_ROLE: auth_name added_role;
case REMOVE_ROLE: auth_name removed_role;
case PERMIT: permission_of_role permitted;    /* a permission that allows nothing removes the one for its range */
case REPLACE_RECORDS: people_records records;
};
struct auth_command {
  hyper id;                                   /* random: a command that is sent again takes effect once */
  auth_change change;
  opaque token_key[TOKEN_KEY_BYTES];          /* random: signs tokens, if this command begins to enforce permissions */
};
struct saved_auth {
  people_records records;
  hyper revision;                             /* number of changes */
  opaque token_key<TOKEN_KEY_BYTES>;
  hyper recent<>;                             /* ids of the last commands */
};

const PREDECESSORS = 64;
/** The lost stores whose backup a store was loaded from, and those that they succeeded; the latest first. */
typedef hyper store_ids<PREDECESSORS>;

enum command_kind {
  CHANGE = 0, GRANT = 1, REVOKE = 2, COMPACT = 3, FINISH = 4, PREPARE = 5, DECIDE = 6, COMMIT = 7, FORGET = 8, FOUND = 9,
  SITE = 10, SEVERAL = 11, JUMP = 12, PEOPLE = 13, SUCCEED = 14
};
const BATCH_CHANGES = 1024;

/** What a store's log holds. It is never changed, only extended. */
union command switch (command_kind kind) {
case CHANGE: change change;
case GRANT: grant grant;
case REVOKE: hyper revoked;                   /* ended before its holder finished */
case FINISH: hyper finished;                  /* by its holder */
case COMPACT: hyper compacted;
case PREPARE: prepare prepare;
case DECIDE: decide decide;
case COMMIT: commit commit;
case FORGET: txn_id forgotten;                /* all participants have heard of a commit */
case FOUND: hyper cluster;                    /* who this store is, wherever it moves */
case SITE: site_state site;
case SEVERAL: change several<BATCH_CHANGES>;  /* each by itself: what one is refused for does not concern the others */
case JUMP: hyper jumped;                      /* the revision from here on, if it is later; all before it is compacted */
case PEOPLE: auth_command people;
case SUCCEED: store_ids predecessors;         /* replaces the list */
};

/**
 * Numbers the changes of one client, so that one that is sent again has its effect once. A session is a lease: while it lasts, the store
 * remembers what it answered.
 */
struct request {
  hyper session;
  unsigned hyper number;                      /* @number */
  unsigned hyper settled;                     /* @number its client waits for no change below this number: one that comes late is refused */
};

/* Transactions over several stores: see docs/reference/guarantees.md. */

const TXN_ID_BYTES = 16;
const PARTICIPANTS = 64;
typedef opaque txn_id[TXN_ID_BYTES];

/** The address of a store. `cluster` identifies the store, since another one may have this address later. */
struct store_place { hyper cluster; string name<63>; string address<64>; unsigned port; };

/** A participant's yes: it can do its part, and keeps what it needs for that until it hears the decision. */
struct prepare {
  txn_id id;
  hyper participant;                          /* the cluster that is asked */
  store_place coordinator;
  store_place others<PARTICIPANTS>;           /* who hears the decision, too */
  change change;
  unsigned hyper at_ms;                       /* @number since 1970, by the participant's clock */
};
struct decide { txn_id id; hyper participant; bool is_committed; bool by_hand; };
/** The coordinator's decision, with its own part. Of an abort it writes nothing. */
struct commit {
  txn_id id;
  change change;
  store_place participants<PARTICIPANTS>;
  unsigned hyper at_ms;                       /* @number since 1970, by the coordinator's clock */
};

/** A person decided, and the coordinator has not said the same. */
struct heuristic_decision { store_place coordinator; unsigned hyper at_ms; /* @number */ bool is_contradicted; };
/** What a participant heard. Whatever else comes for this transaction comes late. */
struct decision_record { txn_id id; bool is_committed; heuristic_decision *by_hand; };

/* Transactions that the stores decide among themselves: see e3pc.ts and three-phase.ts. */

const SITES = 30;
/** The protocol of a commit among several stores that tolerates a dead store. */
enum commit_protocol { E3PC = 0, THREE_PHASE = 1 };
typedef store_place store_places<SITES>;

/** How far a store is with one of them. */
struct site_state {
  txn_id id;
  commit_protocol protocol;
  store_places sites;                         /* the first one began */
  unsigned self;                              /* which of them this store is */
  string phase<16>;
  hyper elected;                              /* @number */
  hyper attempt;                              /* @number */
  prepare *prepare;                           /* with its yes */
  unsigned hyper at_ms;                       /* @number since 1970, by this store's clock, when it said yes */
};

struct change {
  txn txn;
  holder *holder;                             /* refused unless this lease is held, with this cookie */
  request *request;
};

enum part_kind { HEAD = 0, LEASES = 1, VALUES = 2, SAVED_PREPARED = 3, SAVED_COMMITTED = 4, SAVED_DECIDED = 5,
  SAVED_SITES = 6, ORDERS = 7, SETTLED = 8, MEMBERS = 9, SAVED_AUTH = 10, SAVED_PREDECESSORS = 11,
  SAVED_DISPLACED = 13, SAVED_SAVEPOINTS = 14
};
struct saved_head { hyper cluster; hyper revision; hyper compacted; };

/** What a key was when a lease with a savepoint first changed it. */
struct undo { key key; key_value *before; };
/** The result of a transaction, with the store's revision after it. */
struct txn_done { hyper revision; txn_result result; };
struct answer {
  unsigned hyper number;                      /* @number */
  txn_done done;
};
struct saved_lease { grant grant; undo undo<>; answer answers<>; };

/** The entry of a named lease whose key was removed or overwritten: see queue.ts. */
struct displaced_entry { hyper lease; key key; hyper number; };
/** How a lease with a savepoint ended. */
struct savepoint_outcome { hyper lease; bool is_committed; };

/** Of a session: its client sends no change below this number any more. */
struct saved_settled {
  hyper session;
  unsigned hyper settled;                     /* @number */
};

/** Of a revision whose changes were not made in the order of their keys: the place of each, key by key. */
struct saved_order { hyper revision; unsigned places<>; };

/** What a snapshot is made of: the head first, then leases, then every value since the last compaction, by key. */
union saved_part switch (part_kind kind) {
case HEAD: saved_head head;
case LEASES: saved_lease leases<>;
case VALUES: key_value values<>;
case SAVED_PREPARED: prepare prepared<>;
case SAVED_COMMITTED: commit committed<>;
case SAVED_DECIDED: decision_record decided<>;
case SAVED_SITES: site_state sites<>;
case ORDERS: saved_order orders<>;
case SAVED_DISPLACED: displaced_entry displaced<>;
case SAVED_SAVEPOINTS: savepoint_outcome savepoints<>;
case SETTLED: saved_settled settled<>;
case MEMBERS: opaque members<65536>;          /* of a log that several have: see raft.x */
case SAVED_AUTH: saved_auth auth;             /* only if a user or role was ever added */
case SAVED_PREDECESSORS: store_ids predecessors;                          /* only if there are any */
};

/* What clients say over RPC. */

/** Why nothing was done: a name of `refusal.ts`, for some with a revision after a space; empty if it was done. */
typedef string refusal<64>;

union txn_reply switch (bool is_done) {
case TRUE: txn_done done;
case FALSE: refusal refusal;
};

/** A command of several changes, as the log has it. */
typedef opaque encoded_batch<>;
typedef txn_reply batch_replies<BATCH_CHANGES>;

/** A request for an unnamed lease. */
struct grant_request {
  unsigned hyper ttl_ms;                      /* @number */
  bool savepoint;
};
union grant_reply switch (bool is_granted) {
case TRUE: grant grant;
case FALSE: refusal refusal;
};

/** For interfaces that know leases by their number alone: whoever says it holds the lease. */
struct lease_request { hyper lease; bool renews; };
struct lease_reply {
  refusal refusal;
  unsigned hyper ttl_ms;                      /* @number 0: it has ended */
  unsigned hyper left_ms;                     /* @number until it ends, if nobody renews it */
  hyper revision;                             /* of the store then */
};

/** A key after a change and before it. After a removal, `now.createRevision` is 0. */
struct change_of_key { key_value now; key_value *before; };
/** The changes that one revision made to the watched keys. */
struct changes_of_revision {
  hyper revision;
  change_of_key changes<>;
  bool more;                                  /* the rest of this revision follows */
};

/** One request of a watch: the keys, and the revision at which to begin. */
struct changes_request {
  key key;
  key end;
  hyper since;                                /* the first revision to report; 0 for the next */
  unsigned skip;                              /* number of that revision's changes that were already reported */
  unsigned wait_ms;                           /* longest wait for a change, in ms */
};
/** The answer to one request of a watch. */
struct changes_told {
  hyper next;                                 /* where to go on: the next question's `since` and `skip` */
  unsigned skip;
  changes_of_revision revisions<>;            /* none: nothing changed before `next` */
};
union changes_reply switch (bool is_told) {
case TRUE: changes_told told;
case FALSE: refusal refusal;
};

enum outcome {
  UNDECIDED = 0, COMMITTED = 1, ABORTED = 2,
  MOVED = 3,                                  /* another store is asked, which knows nothing */
  OTHER_MEMBER = -1                           /* another member of that store knows */
};
struct outcome_request { txn_id id; hyper coordinator; };

/** A message of a protocol; what it does not say is empty or 0. */
struct site_body {
  string kind<16>;
  string phase<16>;
  hyper round;                                /* @number */
  hyper attempt;                              /* @number */
};
struct site_message {
  txn_id id;
  commit_protocol protocol;
  store_places sites;
  unsigned from;
  unsigned to;
  change *change;                             /* with the question for a vote: what is to be done there */
  site_body body;
};
struct among { commit_protocol protocol; part parts<SITES>; };

const LISTED_TXNS = 1000;
const LISTED_KEYS = 16;
const KEY_PREVIEW_BYTES = 200;
enum open_stage {
  IN_DOUBT = 0,                               /* this store said yes, and does not know the decision */
  DECIDED_BY_HAND = 1,                        /* a person decided, and the coordinator was not heard yet */
  CONTRADICTED = 2,                           /* a person decided, and the coordinator otherwise */
  NOTIFYING = 3                               /* this store decided to commit, and some participant has not heard it */
};
typedef string key_preview<KEY_PREVIEW_BYTES>; /* @latin1 */
/** For people: a transaction that is not over. */
struct open_txn {
  txn_id id;
  open_stage stage;
  bool is_committed;                          /* false while nobody knows */
  store_place coordinator;
  unsigned hyper age_ms;                      /* @number */
  key_preview keys<LISTED_KEYS>;
  unsigned key_count;
  string evidence<1000>;
};
typedef open_txn open_txns<LISTED_TXNS>;

struct part { store_place store; change change; };
struct together {
  store_place coordinator;                    /* as participants reach it */
  change own;
  part parts<PARTICIPANTS>;
};

/** Addresses of the members of any stores. The cluster 0 stands for the store that answers at that address. */
typedef store_place introduction<4160>;
struct introduction_reply {
  refusal refusal;
  txn_id latest;                              /* of the last decision that the store has recorded; zeros for none */
};
union joint_commit switch (bool has_coordinator) {
case TRUE: together together;
case FALSE: among among;
};
/** A transaction whose id the client has drawn, so that it can ask for the outcome. */
struct joint { txn_id id; joint_commit commit; };
struct conclusion_request {
  txn_id id;
  hyper cluster;                              /* the store that the transaction was sent to */
  txn_id since;                               /* its latest decision before that */
};

/** For people: a lease that has keys. */
struct lease_summary {
  hyper lease;
  unsigned hyper ttl_ms;                      /* @number */
  unsigned hyper left_ms;                     /* @number until it ends, if nobody renews it */
  key_preview keys<LISTED_KEYS>;
  unsigned key_count;
};
const LISTED_LEASES = 1000;
struct leases_reply { lease_summary leases<LISTED_LEASES>; unsigned others; };

/** Of a member that does not lead: its name alone. */
struct store_status { hyper cluster; string name<255>; hyper revision; hyper compacted; hyper keys; hyper leases; };

/* Of a store that several nodes have. */

/** Who answers its clients; none while they elect one, or in one that waits to be founded. */
struct leader_reply { string address<64>; unsigned port; };
struct member_info {
  hyper id;
  string name<63>;
  string address<64>;
  unsigned port;
  bool votes;
  bool leads;
  unsigned hyper behind;                      /* @number entries that it does not have, as the leader knows */
  bool silent;                                /* it does not answer the leader */
};
enum member_stage { ALONE = 0, WAITING = 1, FOLLOWING = 2, LEADING = 3 };
struct members_reply {
  hyper cluster;
  hyper self;
  string name<63>;
  string address<64>;                         /* where the others reach it; empty if it is alone */
  unsigned port;
  member_stage stage;
  unsigned hyper term;                        /* @number */
  member_info members<64>;
  string witness<255>;                        /* where their quorum device is; empty for none */
  bool witness_silent;                        /* it does not answer the leader */
};
enum member_action {
  ADD_MEMBER = 0, REMOVE_MEMBER = 1, TRANSFER_LEADERSHIP = 2,
  SET_WITNESS = 3                             /* the place of a quorum device, as its address; empty for none */
};
/**
 * To remove a member or let it lead, `name` is its ID in hexadecimal, or a name or address that fits no other member.
 */
struct member_request { member_action wish; string name<63>; string address<255>; unsigned port; };

/** The records are left out if the caller has this revision already. */
struct people_seen { refusal refusal; hyper revision; people_records *records; };

/** The undo list of a savepoint only grows, so a caller asks for the entries after those that it has. */
struct undo_count { hyper lease; unsigned count; };
typedef undo_count undo_counts<>;
struct open_savepoint { hyper lease; undo undo<>; };
struct savepoints_seen {
  refusal refusal;
  hyper revision;                             /* at which these are all savepoints that have changed keys */
  open_savepoint savepoints<>;
  bool more;                                  /* some entries did not fit */
};

program STORE {
  version STORE_V1 {
    txn_reply STORE_TXN(change) = 1;
    grant_reply STORE_GRANT(grant_request) = 2;
    hyper STORE_RENEW(holder) = 3;            /* @idempotent @number milliseconds left; 0: ended; -1: another member answers */
    refusal STORE_RELEASE(holder) = 4;          /* finished: what was changed under it stays */
    refusal STORE_COMPACT(hyper) = 5;
    changes_reply STORE_CHANGES(changes_request) = 6;                     /* @idempotent */
    store_status STORE_STATUS(void) = 7;      /* @idempotent */
    txn_reply STORE_TOGETHER(together) = 8;   /* coordinates a transaction over several stores */
    refusal STORE_PREPARE(prepare) = 9;       /* @idempotent empty: yes */
    refusal STORE_CHECK(prepare) = 10;        /* @idempotent whether a part that only reads still holds */
    refusal STORE_DECIDE(decide) = 11;        /* @idempotent */
    outcome STORE_OUTCOME(outcome_request) = 12;                          /* @idempotent of what that store coordinates, or has heard */
    open_txns STORE_OPEN_TXNS(void) = 13;     /* @idempotent */
    leases_reply STORE_LEASES(void) = 14;     /* @idempotent */
    refusal STORE_REVOKE(hyper) = 15;         /* ends a lease whose holder has not finished */
    refusal STORE_SITE(site_message) = 16;    /* @idempotent empty: heard, and kept */
    refusal STORE_AMONG(among) = 17;          /* empty: committed */
    leader_reply STORE_LEADER(void) = 18;     /* @idempotent */
    members_reply STORE_MEMBERS(void) = 19;   /* @idempotent */
    refusal STORE_FOUND(void) = 20;           /* begins a new store, which has this member alone */
    refusal STORE_CHANGE_MEMBERS(member_request) = 21;                    /* asks the leader */
    batch_replies STORE_CHANGE_ALL(encoded_batch) = 22;                   /* each by itself; "locked" without a pause */
    lease_reply STORE_LEASE(lease_request) = 23;                          /* @idempotent */
    grant_reply STORE_GRANT_AS(grant) = 24;   /* @idempotent its client chose the number, and the cookie by which a copy is known */
    refusal STORE_JUMP(hyper) = 25;           /* goes on at this revision, as after a backup was loaded */
    people_seen STORE_PEOPLE(hyper) = 26;     /* @idempotent takes the revision that the caller has; -1 for none */
    refusal STORE_CHANGE_PEOPLE(auth_command) = 27;
    store_ids STORE_PREDECESSORS(void) = 28;  /* @idempotent any member answers, as far as it has applied the log */
    refusal STORE_SUCCEED(store_ids) = 29;    /* @idempotent replaces the predecessors */
    introduction_reply STORE_INTRODUCE(introduction) = 30;                /* @idempotent */
    refusal STORE_JOINT(joint) = 31;          /* empty: committed */
    outcome STORE_CONCLUDE(conclusion_request) = 32;                      /* @idempotent aborts a transaction that has not arrived */
    savepoints_seen STORE_SAVEPOINTS(undo_counts) = 33;                   /* @idempotent */
  } = 1;
} = 0x20706e01;
