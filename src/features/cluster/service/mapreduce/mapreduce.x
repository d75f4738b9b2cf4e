/*
 * MapReduce jobs: what the store has of them, under mapreduce/CLUSTER/JOB/, and what workers are asked.
 */

const TASKS = 4096;
const TEXT_BYTES = 4096;
const CHUNK_BYTES = 262144;
const PROBLEMS = 20;
const SKIPS = 1000;
const CODE_FILES = 1024;
/* In the size of a ERROR report: the worker is at fault. */
const WORKER_FAULT = 1;

typedef string text<TEXT_BYTES>;
typedef string job_name<63>;
/** Of one try at a task: no other one has it. */
typedef string attempt_name<63>;
/** Whoever knows it may ask workers for the job. Only the store tells it. */
typedef opaque secret[16];

/** The forms of a step: none, a JavaScript module, a program, or a built-in fold such as `sum`. */
enum step_kind { NOTHING = 0, MODULE = 1, PROGRAM = 2, FOLD = 3 };
/** The map, combine or reduce function of a job. */
struct step { step_kind kind; text what; };

/** A file that a job reads, with its size in bytes. */
struct input_file {
  text path;
  unsigned hyper size;                        /* @number */
  unsigned input;                             /* which --input it belongs to */
};

/** spec: written with the job, and never changed. @sealed */
struct job_spec {
  secret secret;
  step map;
  step combine;
  step reduce;
  input_file files<TASKS>;
  text output;
  text folder;                                /* programs run here */
  unsigned maps;
  unsigned reduces;
  unsigned tries;                             /* of a task, before the job fails */
  unsigned skips;                             /* records that may be left out */
  unsigned timeout_ms;                        /* a task that makes no progress for so long is given up */
};

/** A file as it was when the job was submitted. */
struct file_version {
  hyper modified_ms;
  hyper changed_ns;                           /* ctime; 0 if it was too recent to prove anything */
  unsigned hyper block_bytes;                 /* @number */
  unsigned sums<>;                            /* CRC-32 of the first MiB of each block; none if it was unreadable */
};

struct input_version { file_version *recorded; };
struct code_file { text path; unsigned hyper size; /* @number */ file_version recorded; };
struct job_code { unsigned hyper submitted_ms; /* @number */ code_file files<CODE_FILES>; };

/** sources: written with the spec. Jobs of 0.5.0 have none. */
struct job_sources { secret secret; input_version inputs<TASKS>; job_code code; };
union stored_sources switch (unsigned format) { case 1: job_sources sources; };

struct output_size { attempt_name attempt; unsigned hyper size; /* @number */ };

/** sizes: written with the state, so that the next master can tell a complete part from one that is cut off. */
union output_sizes switch (unsigned format) { case 1: output_size parts<TASKS>; };

/** The phases of a job, in their order. A job ends as DONE or FAILED. */
enum job_phase { WAITING = 0, MAPPING = 1, REDUCING = 2, ENDING = 3, DONE = 4, FAILED = 5 };

/** A task that is done, and who has what it made. No attempt: it is not done. */
struct made { attempt_name attempt; string worker<63>; string address<64>; };

/** A line at which map fails, or a key at which reduce does. */
struct bad_record {
  unsigned task;
  bool is_key;
  unsigned hyper position;                    /* @number of the line in its file */
  text what;
  text reason;
};

struct hot_key { text key; unsigned hyper records; /* @number */ };

/** Sorted lines for one output, in what a map task has written. */
struct run_part { unsigned partition; unsigned hyper offset; /* @number */ unsigned hyper size; /* @number */ unsigned records; };

/** What a task of a job in a shared folder tells the next ones. */
struct map_index { run_part parts<>; };

/** For people. */
struct job_progress {
  unsigned hyper bytes;                       /* @number of input that were read */
  unsigned hyper total;                       /* @number */
  unsigned running;
  unsigned backups;                           /* second attempts at tasks that took long */
  unsigned again;                             /* tasks whose output was lost with its worker */
  unsigned largest;                           /* the output that gets most */
  unsigned hyper largest_bytes;               /* @number */
  unsigned hyper shuffled_bytes;              /* @number from map to reduce */
  hot_key hottest;
  text problems<PROBLEMS>;                    /* the latest ones */
};

/** A task that somebody does. */
struct under_way { bool is_map; unsigned task; string worker<63>; };

/** state: written by the master of the job. */
struct job_state {
  job_phase phase;
  string master<63>;
  made maps<TASKS>;
  made reduces<TASKS>;
  under_way running<>;                        /* the next master lets them go on */
  bad_record skipped<SKIPS>;
  job_progress progress;
  text problem;                               /* why it failed */
};

/** One attempt at a task. Asking again tells how it goes. */
struct run_request {
  job_name job;
  secret secret;
  hyper number;                               /* of the master: those with a smaller one are refused */
  attempt_name attempt;
  bool is_map;
  unsigned task;
  made maps<TASKS>;                           /* for reduce: where its input is */
  bad_record skipped<SKIPS>;
  bool begins;                                /* the rest says what to do; later questions leave it out */
  bool is_last;                               /* the record at which it fails is worth a search */
};

enum attempt_state { RUNNING = 0, SUCCEEDED = 1, ERROR = 2, FETCH_FAILED = 3, REFUSED = 4 };

struct attempt_report {
  attempt_state state;
  attempt_name attempt;                       /* by which it was begun: maybe for a former master */
  unsigned hyper progress;                    /* @number grows as long as it does something */
  unsigned hyper size;                        /* @number of what it made */
  unsigned hyper parts<1024>;                 /* @number of map: for each output */
  hot_key hottest;
  text problem;                               /* with SUCCEEDED: a warning */
  bad_record bad<1>;
  unsigned missing<TASKS>;                    /* map tasks whose output is lost */
};

struct fetch_request {
  job_name job;
  secret secret;
  attempt_name attempt;
  unsigned part;
  unsigned hyper offset;                      /* @number */
};

struct chunk {
  bool exists;
  unsigned hyper runs<>;                      /* @number bytes of each sorted run */
  opaque bytes<CHUNK_BYTES>;
};

struct forget_request { job_name job; secret secret; attempt_name attempt; /* none: all of the job */ };

program MAPREDUCE {
  version MAPREDUCE_V1 {
    /* How many tasks this worker does at a time. @idempotent */
    unsigned MAPREDUCE_HELLO(void) = 1;

    /* Begins an attempt, or tells how it goes. @idempotent */
    attempt_report MAPREDUCE_RUN(run_request) = 2;

    /* Reads what a map task made. @idempotent */
    chunk MAPREDUCE_FETCH(fetch_request) = 3;

    /* Ends an attempt, or removes all that is left of a job. @idempotent */
    void MAPREDUCE_FORGET(forget_request) = 4;
  } = 1;
} = 0x20706e08;
