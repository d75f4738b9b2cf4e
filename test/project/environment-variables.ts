/** The source of docs/reference/environment.md. Links are relative to that page. */

export interface VariableGroup {
  readonly heading: string
  readonly text: string
  /** The meaning of each variable, by name. */
  readonly variables: Readonly<Record<string, string>>
}

export const VARIABLE_GROUPS: readonly VariableGroup[] = [
  {
    heading: 'Nodes, labs and commands',
    text: 'Set these to change how Putnext works.',
    variables: {
      PUTNEXT_STATE_DIR:
        'The [state directory](cli.md#naming-a-node), through which commands find running nodes and labs.',
      PUTNEXT_EXPECT:
        'The kinds of deviation that [do not fail a run](../guides/experiments.md#accept-a-kind-of-deviation).',
      PUTNEXT_STALL_MONITOR:
        "With `off`, a node runs without the thread that reports stalls, and saves that thread's memory.",
      PUTNEXT_CENTRE: 'The [centre](../operation/centre.md) that commands use if `--centre` is not given.',
      PUTNEXT_USER: 'Your name at a centre without mTLS. It replaces `SUDO_USER` and `USER`.',
      PUTNEXT_TICKET_DIR:
        'The folder of your [ticket](../operation/trust.md#users-and-logins). With `none`, commands use no ticket. The default is `~/.config/putnext`.',
      PUTNEXT_CODE: 'A one-time code in place of `--code`, which other users could see with `ps`.',
      NO_COLOR: 'Turns colours off.',
      FORCE_COLOR: 'Turns colours on, even if the output is not a terminal.',
      XDG_CACHE_HOME: 'The folder above [the compile cache](../install.md#the-compile-cache).',
      NODE_DISABLE_COMPILE_CACHE: 'Turns the compile cache off.',
    },
  },
  {
    heading: 'Simulated tests',
    text: 'Set these when you run tests that call [`simulate()`](../guides/simulate.md).',
    variables: {
      PUTNEXT_SEED: 'Replaces the seeds of every test, as in `4` or `1-100,205`.',
      PUTNEXT_SHARD:
        'Runs [a share of the seeds](../guides/simulate.md#many-seeds-on-many-machines), as in `2/8`.',
      PUTNEXT_FAULTS:
        'Injects only some of the [random faults](../guides/simulate.md#random-fault-injection). A failure report gives the value.',
      PUTNEXT_TWICE:
        'With `1`, runs each passing seed again, and [fails if the runs differ](api/simulate.md#simulateoptions).',
      PUTNEXT_SUMMARY:
        'With `1`, prints [what each fault acted on](../guides/simulate.md#faults-that-act-on-nothing).',
    },
  },
  {
    heading: 'Variables that Putnext sets for your programs',
    text: 'A program can read these when Putnext has started it.',
    variables: {
      PUTNEXT_DATA: "In a simulated host: the host's data folder, which survives a restart.",
      PUTNEXT_PROCESSOR:
        'On [a node with several cores](../guides/sockets.md#use-several-cpu-cores): the number of the thread.',
      PUTNEXT_PORT:
        'Under [`putnext run`](../guides/sockets.md#run-an-unchanged-program): the socket of the node. Make it empty for a child process that should use the kernel.',
      PUTNEXT_MOCK_ROOT: "Under `putnext exec` with mocks: a file with the certificate of the mocks' CA.",
      PUTNEXT_COPIES:
        'Under [`putnext copies`](../guides/copy-avoidance.md#what-is-counted): a child process is counted only if it inherits this variable.',
      PUTNEXT_LEASE:
        'Under `putnext lease run`: the [fencing token](../distributed/leases.md#fencing-tokens).',
      PUTNEXT_NODE: "In a job, a console or a script for power control: the node's name.",
      PUTNEXT_CONSOLE: "In [a console](../operation/centre.md#remote-consoles): the console's name.",
      PUTNEXT_LABEL_KEY:
        "In a script for [power control](../operation/centre.md#power-control): the node's label `key`.",
      PUTNEXT_JOB: "In [a job](../distributed/cluster-services.md#jobs): the job's number.",
      PUTNEXT_TASK: 'In a job: the number of this task.',
      PUTNEXT_NUMBER: 'In a job: a fencing token that grows with each attempt.',
      PUTNEXT_ADDRESS: "In a job: the address of this task's node.",
      PUTNEXT_NODES: 'In a job: the names of the nodes of all tasks.',
      PUTNEXT_ADDRESSES: 'In a job: the addresses of the nodes of all tasks.',
    },
  },
]

/** Variables with which Putnext's processes talk to each other. Users neither set nor read them. */
export const INTERNAL_VARIABLES = [
  'PUTNEXT_CHECKED_CACHE',
  'PUTNEXT_CLOCK',
  'PUTNEXT_CONTROL',
  'PUTNEXT_GUARD_OF',
  'PUTNEXT_HOST_DOOR',
  'PUTNEXT_HOST_NETWORK',
  'PUTNEXT_KEEPER',
  'PUTNEXT_LAB',
  'PUTNEXT_LAB_LOAD',
  'PUTNEXT_LAB_PORT_FAULTS',
  'PUTNEXT_LAB_PROGRAM',
  'PUTNEXT_LAB_TRIMMER',
  'PUTNEXT_LATE_MS',
  'PUTNEXT_OWN_RUN',
  'PUTNEXT_PARENT_LISTENS',
  'PUTNEXT_SHELL',
  'PUTNEXT_UPLINK_SUBNET',
  'PUTNEXT_USER_NAMESPACE',
  'PUTNEXT_WAITS_FOR',
]
