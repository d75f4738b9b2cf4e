/*
 * Jobs: programs that a cluster runs where it has room. Its store keeps them under jobs/CLUSTER/; nodes with `services.jobs` answer these calls.
 * Files and output never pass through the store.
 */

const TASKS = 64;                             /* of a job, each on a node of its own */
const FILES = 64;
const STARTS = 4096;
const WORDS = 1024;
const VARIABLES = 64;
const CHUNK_BYTES = 262144;                   /* of a file or an output, in one call */
const LISTED_JOBS = 1100;                     /* jobs: those that wait or run, and those that have ended and are kept */
const SETBACKS = 10;                          /* of a task */
const SUBMITTERS = 64;
const ADDRESSES = 64;                         /* of a node */

typedef string name<63>;
typedef string word<65536>;
typedef string text<1024>;
typedef string address<64>;
typedef opaque hash[32];                      /* SHA-256 */

/** A file that is sent with a job. */
struct file { string name<255>; hash hash; unsigned hyper size; /* @number */ bool is_program; /* may be run */ };
/** An environment variable of a job's programs. */
struct variable { string name<255>; word value; };

/** A job as it is submitted. */
struct order {
  name name;
  word command<WORDS>;
  file files<FILES>;
  variable environment<VARIABLES>;
  unsigned nodes;
  unsigned cpus;                              /* on each of them */
  unsigned hyper memory;                      /* @number bytes, on each of them */
  unsigned retries;                           /* after a failure */
  unsigned hyper timeout_ms;                  /* @number 0: none */
  bool on_stack;                              /* its sockets are those of the node */
};

/** An order that may arrive twice, because its answer was lost: the same key means the same job. */
struct request { name key; order order; bool is_followed; /* its output will be read from the beginning */ };

enum task_state { WAITING = 0, RUNNING = 1, ENDED = 2 };

/** One run of the program on one node. */
struct task {
  task_state state;
  name node;                                  /* that runs it, or did last; empty if none has */
  hyper incarnation;                          /* of that member */
  hyper number;                               /* larger for each start: what a `Fence` checks */
  unsigned starts;
  unsigned failures;
  int exit_code;                              /* as a shell has it; -1 if it never ended by itself */
  text trouble;                               /* why it did not end by itself */
};

/** A job with its order and the state of its tasks. @sealed */
struct job {
  order order;
  address submitter;                       /* the submitter's address; empty for a caller within the cluster */
  unsigned hyper submitted_ms;                /* @number since 1970 */
  unsigned hyper began_ms;                    /* @number 0: not yet */
  unsigned hyper ended_ms;                    /* @number 0: not yet */
  text cancelled;                             /* why the job was cancelled */
  bool is_followed;                           /* a client reads its output from the beginning */
  task tasks<TASKS>;
};

/** The earlier starts of a task. It has a key of its own, which jobs of 0.5.0 lack. */
struct task_history {
  unsigned restarts;                          /* times that it went back to the queue */
  text reason;                                /* for the last of them */
  unsigned setbacks;                          /* starts that failed through the trouble of a live node */
  name troubled<SETBACKS>;                    /* the node of each start that lacked room or files */
  bool lacks_files;                           /* it waits until a node has all its files */
};
typedef task_history task_histories<TASKS>;
union stored_histories switch (unsigned format) { case 1: task_histories pasts; };

/** What a node has for jobs. */
struct resource_offer {
  address address;
  address addresses<ADDRESSES>;               /* all that it has: its calls come from one of them */
  unsigned port;
  hyper incarnation;
  unsigned cpus;                              /* 0 while it is unhealthy */
  unsigned hyper memory;                      /* @number */
  address submitters<SUBMITTERS>;             /* addresses and prefixes; none: those of the cluster */
};

/** sent-refusal.ts describes how it says that the call may have had its effect. */
struct refusal { string code<32>; text message; text hint; };
/** A job with its number, and the reason why it waits. */
struct known_job {
  unsigned hyper id;                          /* @number */
  job job;
  text waits_for;                             /* empty if it does not wait */
};

union submit_reply switch (bool is_done) { 
  case TRUE: unsigned hyper id;
  case FALSE: refusal refusal;
};
union cancel_reply switch (bool is_done) { case TRUE: void; case FALSE: refusal refusal; };

struct wait_request {
  unsigned hyper id;                          /* @number */
  unsigned wait_ms;                           /* until it has ended; then the answer is what it is */
};

struct surveyed_job { known_job known; task_histories pasts; };
struct job_survey {
  surveyed_job jobs<LISTED_JOBS>;
  bool may_be_old;                            /* the node could not compare its copy with the store */
  name unhealthy<256>;                        /* nodes that take no tasks now */
};
union survey_reply switch (bool is_done) { case TRUE: job_survey survey; case FALSE: refusal refusal; };

enum stream { STDOUT = 0, STDERR = 1 };
struct output_request {
  unsigned hyper id;                          /* @number */
  unsigned task;
  hyper number;                               /* of the start that the offset belongs to; if there was one since, its output comes from the beginning */
  stream stream;
  unsigned hyper offset;                      /* @number */
  unsigned wait_ms;                           /* for more */
  unsigned reader;                            /* a number by which somebody is known who follows this output; 0: nobody does */
};
struct output_chunk {
  hyper number;                               /* of the start whose output it is */
  unsigned hyper offset;                      /* @number larger than the one that was asked for if that is not kept any more */
  opaque bytes<CHUNK_BYTES>;
  bool is_end;                                /* the program has ended, and this is the last */
};
union output_reply switch (bool is_done) { case TRUE: output_chunk chunk; case FALSE: refusal refusal; };

/** One start of a task whose output is kept, though there was a later one. */
struct start { unsigned task; name node; hyper number; };
struct starts_request { unsigned hyper id; /* @number */ bool is_own; /* only those of the node that is asked */ };
union starts_reply switch (bool is_done) { case TRUE: start starts<STARTS>; case FALSE: refusal refusal; };
struct start_output_request { name node; output_request output; };

struct file_chunk {
  hash hash;
  unsigned hyper size;                        /* @number */
  unsigned hyper offset;                      /* @number */
  opaque bytes<CHUNK_BYTES>;
};
union upload_reply switch (bool is_done) { 
  case TRUE: unsigned hyper next;             /* how much of it is there */
  case FALSE: refusal refusal;
};
/** A file that the node finds itself: both are on the same machine. */
struct local_file { hash hash; unsigned hyper size; /* @number */ string path<4096>; };
struct file_request { hash hash; unsigned hyper offset; /* @number */ };
union file_reply switch (bool is_done) { case TRUE: opaque bytes<CHUNK_BYTES>; case FALSE: refusal refusal; };

/** A node's cluster: its name, the id of its store, and the stores that this one succeeds. */
struct job_cluster { name name; hyper store; hyper predecessors<64>; };
union cluster_reply switch (bool is_done) { case TRUE: job_cluster cluster; case FALSE: refusal refusal; };

program JOBS {
  version JOBS_V1 {
    submit_reply JOBS_SUBMIT(order) = 1;      /* refused, like the next two: only clients that are too old call them */
    cancel_reply JOBS_LIST(unsigned hyper) = 2; /* @idempotent */
    cancel_reply JOBS_SHOW(wait_request) = 3; /* @idempotent */
    cancel_reply JOBS_CANCEL(unsigned hyper) = 4; /* @idempotent */
    output_reply JOBS_OUTPUT(output_request) = 5; /* @idempotent */
    upload_reply JOBS_PUT(file_chunk) = 6;    /* @idempotent without bytes it only asks how much is there */
    file_reply JOBS_GET(file_request) = 7;     /* @idempotent */
    upload_reply JOBS_COPY(file) = 8;         /* @idempotent get it from the others */
    submit_reply JOBS_REQUEST(request) = 9;   /* @idempotent */
    starts_reply JOBS_EARLIER(starts_request) = 10; /* @idempotent */
    output_reply JOBS_EARLIER_OUTPUT(start_output_request) = 11; /* @idempotent */
    upload_reply JOBS_FIND(local_file) = 12;  /* @idempotent it takes what comes next of it; asked again until all is there */
    cluster_reply JOBS_CLUSTER(void) = 13;     /* @idempotent */
    survey_reply JOBS_SURVEY(unsigned hyper) = 14; /* @idempotent those with larger numbers, as many as fit; none: that was all */
    survey_reply JOBS_SURVEY_ONE(wait_request) = 15; /* @idempotent */
  } = 1;
} = 0x20706e05;
