/** Declarations of the `putnext bench` commands; see {@link CommandSpec}. */
import type { ArgumentSpec, CommandSpec, OptionSpec } from '../command.ts'

const SCENARIOS: ArgumentSpec = { name: 'SCENARIO', summary: 'run only these', optional: true, repeat: true }
const CHECK: OptionSpec = { type: 'flag', summary: 'exit code 3 if a figure misses its limit' }
const ROUNDS: OptionSpec = {
  type: 'integer',
  value: 'N',
  min: 1,
  max: 1_000,
  summary: 'rounds, each with all candidates',
  fallback: '5',
}

/** @param fallback - the default duration, as shown in help */
function seconds(fallback: string): OptionSpec {
  return { type: 'number', value: 'N', min: 0.1, max: 3_600, summary: 'length of each load', fallback }
}

const benchUdp: CommandSpec = {
  name: 'bench udp',
  groupSummary: 'Measurements.',
  summary: 'UDP, compared with a minimal C program and the kernel',
  description:
    'UDP echo through a TUN device, in a window and in turns, against a C program on the same device and against the kernel, candidates in turn each round. ' +
    'Needs root; --inproc measures two stacks in one process instead.',
  options: {
    rounds: ROUNDS,
    seconds: seconds('3'),
    bytes: {
      type: 'integer',
      value: 'N',
      min: 8,
      max: 1_400,
      summary: 'size of each datagram',
      fallback: '64',
    },
    window: {
      type: 'integer',
      value: 'N',
      min: 1,
      max: 1_024,
      summary: 'datagrams in flight',
      fallback: '64',
    },
    pings: {
      type: 'integer',
      value: 'N',
      min: 0,
      summary: 'requests of ping -f, in both families',
      fallback: '10000',
    },
    ipv6: { type: 'flag', short: '6', summary: 'over IPv6' },
    inproc: { type: 'flag', summary: 'without devices and kernel' },
    check: CHECK,
  },
  examples: [
    { command: 'bench udp', text: 'about four minutes, as root' },
    { command: 'bench udp --inproc --rounds 3 --json', text: 'anywhere' },
  ],
  load: async () => (await import('./bench.ts')).benchUdp,
}

const benchTcp: CommandSpec = {
  name: 'bench tcp',
  summary: 'TCP, compared with a minimal C program and the kernel',
  description:
    'TCP through a TUN device and between two, against a C program on the same devices, the kernel and node:net, candidates in turn each round. ' +
    'Scenarios: bulk, plain (without offload), pair (namespace to namespace), churn, lossnone, lossrare, losssome, lossmuch, reorder, fairness, flood (of SYNs); hold (1,000,000 connections, 5 GB of memory) when it is named. Needs root.',
  arguments: [SCENARIOS],
  options: {
    rounds: ROUNDS,
    seconds: seconds('2'),
    check: CHECK,
  },
  examples: [
    { command: 'bench tcp', text: 'everything but hold, as root' },
    { command: 'bench tcp bulk pair --rounds 7', text: 'two scenarios' },
  ],
  load: async () => (await import('./bench.ts')).benchTcp,
}

const benchWireguard: CommandSpec = {
  name: 'bench wireguard',
  summary: 'TCP through WireGuard, compared with wireguard-go',
  description:
    "One TCP connection through a tunnel, sending and receiving: a node against the kernel's TCP over wireguard-go, on the same processor, in turn each round. " +
    'The other end is wireguard-go for both. Needs root, wireguard-go and wg.',
  options: { rounds: ROUNDS, seconds: seconds('2'), check: CHECK },
  examples: [{ command: 'bench wireguard', text: 'about a minute, as root' }],
  load: async () => (await import('./bench.ts')).benchWireguard,
}

const benchWatch: CommandSpec = {
  name: 'bench watch',
  summary: 'the packets per second that a node loses while "putnext view" watches it',
  description:
    'Small datagrams to the echo service of two nodes that share a processor, of which one is watched: with its plumbing closed, and open. Needs root.',
  options: { rounds: { ...ROUNDS, fallback: '5' }, seconds: seconds('2'), check: CHECK },
  examples: [{ command: 'bench watch', text: 'about a minute, as root' }],
  load: async () => (await import('./bench.ts')).benchWatch,
}

const benchRpc: CommandSpec = {
  name: 'bench rpc',
  summary: 'remote calls, compared with libtirpc, gRPC and a local call',
  description:
    "From namespace to namespace over TCP: ours on its own stack and on the kernel's sockets, libtirpc in C, @grpc/grpc-js (where it is installed), bare frames echoed over node:net and a local function, candidates in turn each round. " +
    'Scenarios: turns (null calls one at a time), flight (32 in flight), blobs (replies of 1 MiB). Needs root.',
  arguments: [SCENARIOS],
  options: {
    rounds: ROUNDS,
    seconds: seconds('1.5'),
    quick: { type: 'flag', summary: 'two rounds of shorter loads: within two minutes, and decides nothing' },
    check: CHECK,
  },
  examples: [
    { command: 'bench rpc', text: 'about four minutes, as root' },
    { command: 'bench rpc flight --rounds 7', text: 'one scenario' },
  ],
  load: async () => (await import('./bench.ts')).benchRpc,
}

const benchTls: CommandSpec = {
  name: 'bench tls',
  summary: "TLS, compared with Node's own; RPC with and without it",
  description:
    "From namespace to namespace, with certificates at both ends: the module tls on a stack, and Node's tls on the kernel's sockets, in turn each round. " +
    'Scenarios: bulk, handshakes, turns (RPC null calls one at a time), flight (32 in flight). Needs root.',
  arguments: [SCENARIOS],
  options: { rounds: ROUNDS, seconds: seconds('1.5'), check: CHECK },
  examples: [
    { command: 'bench tls', text: 'about three minutes, as root' },
    { command: 'bench tls bulk --rounds 7', text: 'one scenario' },
  ],
  load: async () => (await import('./bench.ts')).benchTls,
}

const benchHttp: CommandSpec = {
  name: 'bench http',
  summary: "Node's HTTP servers on a node, compared with the kernel's sockets",
  description:
    "The same server on a node's stack and on the kernel's sockets, in turn each round; the requests come from another namespace over veth. " +
    'Scenarios: http1 (node:http) and express, both called by wrk, http2 (node:http2), grpc (@grpc/grpc-js). Those of express and grpc run where the package is installed. Needs root.',
  arguments: [SCENARIOS],
  options: {
    rounds: ROUNDS,
    seconds: seconds('2'),
    check: CHECK,
  },
  examples: [
    { command: 'bench http', text: 'about ten minutes, as root' },
    { command: 'bench http http1 --rounds 7', text: 'one scenario' },
  ],
  load: async () => (await import('./bench.ts')).benchHttp,
}

const benchProcessors: CommandSpec = {
  name: 'bench processors',
  summary: 'a program on a node with two processors, compared with one and with node:cluster',
  description:
    "The same program as services.app of a node, and on the kernel's sockets, in turn each round; the requests come from another namespace over veth. " +
    'Scenarios: compute (a handler that computes for 50 µs), http (the same in node:http, called by wrk), express (where it is installed). Needs root.',
  arguments: [SCENARIOS],
  options: { rounds: ROUNDS, seconds: seconds('1'), check: CHECK },
  examples: [{ command: 'bench processors', text: 'about 90 seconds, as root' }],
  load: async () => (await import('./bench.ts')).benchProcessors,
}

const benchMapreduce: CommandSpec = {
  name: 'bench mapreduce',
  summary: 'words of 64 MiB counted by three nodes, compared with sort and mawk',
  description:
    'A job on the nodes of a lab, against "tr | sort | uniq -c" and "tr | mawk" on the same processors, candidates in turn each round. Each is timed as a whole command, and all counts must be the same. Needs root, and no lab called wordcount.',
  options: { rounds: ROUNDS, check: CHECK },
  examples: [{ command: 'bench mapreduce', text: 'about two minutes, as root' }],
  load: async () => (await import('./bench.ts')).benchMapreduce,
}

const benchStore: CommandSpec = {
  name: 'bench store',
  summary: 'the store, compared with SQLite and with what its disk and network allow',
  description:
    'Durable transactions against SQLite on the same disk (where its headers are installed), candidates in turn each round; lease renewals and two-phase commit from node to node. ' +
    'Scenarios: commits, renewals, together (two nodes), size (ten times the data); when they are named: members (commits on three nodes), failover (their leader is killed) and keys (1,000,000 of them), all against etcd where that is installed; return (a member comes back to 1 GB); hold (1,000,000 leases, three minutes a round). Needs root, and TMPDIR on a disk.',
  arguments: [SCENARIOS],
  options: {
    rounds: ROUNDS,
    seconds: seconds('2'),
    check: CHECK,
  },
  examples: [
    { command: 'bench store', text: 'everything but hold, as root' },
    { command: 'bench store commits --rounds 7', text: 'one scenario' },
  ],
  load: async () => (await import('./bench.ts')).benchStore,
}

const benchNames: CommandSpec = {
  name: 'bench names',
  summary: 'services by name: DNS compared with dnsmasq, and how soon clients know of a change',
  description:
    'A node that keeps names and answers DNS, over a pair of Ethernet devices. ' +
    'Scenarios: queries (of dnsperf, in turn each round with dnsmasq, where that is installed), watchers (an entry changes, and 100 clients watch it). Needs root.',
  arguments: [SCENARIOS],
  options: { rounds: ROUNDS, seconds: seconds('2'), check: CHECK },
  examples: [{ command: 'bench names', text: 'about two minutes, as root' }],
  load: async () => (await import('./bench.ts')).benchNames,
}

const benchNfs: CommandSpec = {
  name: 'bench nfs',
  summary: 'the file server, compared with nfs-ganesha',
  description:
    'nfs-cp copies a file to each server and back, in turn each round; the files are in memory. Shows the processor time of both ends, and what the node copies. Needs root, and libnfs-utils, nfs-ganesha and nfs-ganesha-vfs of Debian.',
  options: {
    rounds: ROUNDS,
    bytes: {
      type: 'integer',
      value: 'N',
      min: 1_000_000,
      max: 8_000_000_000,
      summary: 'size of the file',
      fallback: '1000000000',
    },
    check: CHECK,
  },
  examples: [{ command: 'bench nfs', text: 'in a minute or two, as root' }],
  load: async () => (await import('./bench.ts')).benchNfs,
}

const benchFarm: CommandSpec = {
  name: 'bench farm',
  summary: 'a balancer, compared with a node that only forwards; and what 1 to 100 servers serve',
  description:
    'In one process, without a device. Scenarios: packets (small segments of 4,096 connections to 100 backends, with direct return and with translation, in turn each round with packets that are merely forwarded), ' +
    'capacity (requests that 1 to 100 servers answer in virtual time, where each has its own processor, and what holds them back; once, whatever the rounds).',
  arguments: [SCENARIOS],
  options: { rounds: ROUNDS, seconds: seconds('1'), check: CHECK },
  examples: [
    { command: 'bench farm', text: 'anywhere, in a minute' },
    { command: 'bench farm capacity', text: 'one scenario' },
  ],
  load: async () => (await import('./bench.ts')).benchFarm,
}

const benchModules: CommandSpec = {
  name: 'bench modules',
  summary: 'the cost of a module, and of the calls on messages',
  description:
    'In one process, without a device: streams with 0 to 16 modules that do nothing, and the slope of the price.',
  options: {
    rounds: { ...ROUNDS, fallback: '7' },
    seconds: {
      type: 'number',
      value: 'N',
      min: 0.01,
      max: 3_600,
      summary: 'duration of each point in a round',
      fallback: '0.2',
    },
    check: CHECK,
  },
  examples: [{ command: 'bench modules', text: 'anywhere, in less than a minute' }],
  load: async () => (await import('./bench.ts')).benchModules,
}

const benchFilter: CommandSpec = {
  name: 'bench filter',
  summary: 'the time that the packet filter takes for a packet, with 1,000 rules',
  description:
    'In one process, without a device: packets of known connections, and first packets of new ones, which pass all rules.',
  options: {
    rounds: { ...ROUNDS, fallback: '7' },
    seconds: {
      type: 'number',
      value: 'N',
      min: 0.01,
      max: 3_600,
      summary: 'duration of each load in a round',
      fallback: '0.3',
    },
    check: CHECK,
  },
  examples: [{ command: 'bench filter', text: 'anywhere, in less than a minute' }],
  load: async () => (await import('./bench.ts')).benchFilter,
}

const benchCopies: CommandSpec = {
  name: 'bench copies',
  arguments: [
    { name: 'KEY=VALUE', summary: 'settings of the module of --module', optional: true, repeat: true },
  ],
  summary: 'measure the cost of copies, layers and processes, and the gain of offload',
  description:
    'The same transfer in arms that differ by one thing each: a copy at every boundary, one copy, chains without copies, checksum and segmentation offload, a control with one copy more; ' +
    'beside them kernel sockets, node:net and C on a raw TUN device. Against the size of messages, with round trips, heap and calls. ' +
    'As root over TUN devices; else, or with --inproc, between two stacks of one process, with one more arm: a keyed hash for each packet.',
  options: {
    rounds: ROUNDS,
    quick: { type: 'flag', summary: 'within 90 seconds: fewer sizes, shorter loads' },
    inproc: { type: 'flag', summary: 'without devices' },
    module: {
      type: 'string',
      short: 'm',
      value: 'FILE',
      summary: 'one more arm, with your module on the link (with --inproc on both ends)',
    },
    output: { type: 'string', short: 'o', value: 'FILE', summary: 'also write the report, one HTML file' },
    check: CHECK,
  },
  examples: [
    {
      command: 'bench copies --quick --inproc --module hop/hop.mjs',
      text: 'what a module of your own costs',
    },
    { command: 'bench copies --quick -o copies.html', text: 'then open it in a browser' },
    { command: 'bench copies --json > copies.json', text: 'about three minutes, as root' },
  ],
  load: async () => (await import('./bench.ts')).benchCopies,
}

const benchCentre: CommandSpec = {
  name: 'bench centre',
  summary: 'a change of the configuration on its way to thousands of nodes',
  description:
    'Whole nodes in virtual time, each on its own link of 100 Mbit/s with a delay of 5 ms each way. ' +
    "The centre's work takes as long as it really does on this machine, so runs differ a little.",
  options: {
    nodes: { type: 'integer', value: 'N', min: 2, max: 20_000, summary: 'number of nodes', fallback: '1000' },
    rounds: { ...ROUNDS, max: 100, summary: 'number of changes', fallback: '3' },
    check: CHECK,
  },
  examples: [
    { command: 'bench centre', text: 'anywhere' },
    { command: 'bench centre --nodes 10000 --check', text: 'a few minutes' },
  ],
  load: async () => (await import('../../distributed/cli/bench/bench-centre.ts')).benchCentre,
}

export const BENCH_COMMANDS: readonly CommandSpec[] = [
  benchUdp,
  benchTcp,
  benchWireguard,
  benchRpc,
  benchTls,
  benchHttp,
  benchProcessors,
  benchStore,
  benchNames,
  benchFarm,
  benchCentre,
  benchMapreduce,
  benchNfs,
  benchModules,
  benchFilter,
  benchWatch,
  benchCopies,
]
