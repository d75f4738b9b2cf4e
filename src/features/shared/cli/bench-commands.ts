/** The benchmarks of the distributed layer; see {@link CommandSpec}. */

import {
  CHECK,
  DECIDE,
  measuring,
  ROUNDS,
  scenarios,
  seconds,
} from '../../../tools/cli/bench/bench-options.ts'
import type { CommandSpec } from '../../../tools/cli/command.ts'

const benchRpc: CommandSpec = {
  name: 'bench rpc',
  summary: "compare the speed of Putnext's RPC with libtirpc and gRPC",
  description:
    "Measures remote procedure calls over TCP between two network namespaces. Putnext's RPC runs " +
    "both on a node's stack and on kernel sockets. It is compared with a local function call, with " +
    'the C library libtirpc, and with @grpc/grpc-js if that package is installed. The benchmark ' +
    'needs root. It has three scenarios:\n\n' +
    '- turns: calls without arguments or results, made one at a time\n' +
    '- flight: calls without arguments or results, with 32 calls in progress at once\n' +
    '- blobs: calls that return 1 MiB\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../../rpc/bench/rpc.ts'))],
  options: {
    rounds: ROUNDS,
    seconds: seconds('1.5'),
    quick: {
      type: 'flag',
      summary:
        'run only two short rounds, which take at most two minutes. Two rounds are too few for --check',
    },
    decide: DECIDE,
    check: CHECK,
  },
  examples: [
    { command: 'bench rpc', text: 'Run all scenarios (needs root, takes about four minutes)' },
    { command: 'bench rpc flight --rounds 7', text: 'Run only the scenario "flight", for seven rounds' },
  ],
  load: measuring(() => import('../../rpc/bench/rpc.ts')),
}

const benchTls: CommandSpec = {
  name: 'bench tls',
  summary: "measure the speed of Putnext's TLS, and how much it slows RPC down",
  description:
    "Measures mutual TLS between two network namespaces. The benchmark compares Putnext's tls " +
    'module with node:tls on kernel sockets. It needs root, and has four scenarios:\n\n' +
    '- bulk: throughput\n' +
    '- handshakes: new TLS connections\n' +
    '- turns: RPC calls without arguments or results, made one at a time\n' +
    '- flight: RPC calls without arguments or results, with 32 calls in progress at once\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../../trust/bench/tls.ts'))],
  options: { rounds: ROUNDS, seconds: seconds('1.5'), decide: DECIDE, check: CHECK },
  examples: [
    { command: 'bench tls', text: 'Run all scenarios (needs root, takes about three minutes)' },
    { command: 'bench tls bulk --rounds 7', text: 'Run only the scenario "bulk", for seven rounds' },
  ],
  load: measuring(() => import('../../trust/bench/tls.ts')),
}

const benchStore: CommandSpec = {
  name: 'bench store',
  summary: "compare the speed of Putnext's key-value store with SQLite and etcd",
  description:
    'Measures durable transactions, lease renewals and two-phase commit. The baselines include ' +
    'SQLite (if its headers are installed) and etcd (if it is installed). The benchmark needs ' +
    'root, and TMPDIR must be on a disk.\n\n' +
    'Four scenarios run by default:\n\n' +
    '- commits: durable writes to a store in the same process\n' +
    '- renewals: renewals of a lease that is stored on another node\n' +
    '- together: two-phase commits across two nodes\n' +
    '- size: opening and using a store that has 1,000,000 keys\n\n' +
    'Seven more scenarios run only if you name them:\n\n' +
    '- members: writes to a store that is replicated on three nodes\n' +
    '- machine: the same writes to a replicated state machine, compared with the store\n' +
    '- lan: writes from 256 clients to a replicated store over Ethernet\n' +
    '- failover: how long a client waits after the leader is killed\n' +
    '- keys: the restart time and memory use of a store that has 1,000,000 keys\n' +
    '- return: how a replica catches up from a 1 GB snapshot while clients use the store\n' +
    '- hold: renewal and expiry of 1,000,000 leases, which takes three minutes per round\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../../store/bench/store.ts'))],
  options: {
    rounds: ROUNDS,
    seconds: seconds('2'),
    decide: DECIDE,
    check: CHECK,
  },
  examples: [
    { command: 'bench store', text: 'Run the four default scenarios (needs root)' },
    { command: 'bench store commits --rounds 7', text: 'Run only the scenario "commits", for seven rounds' },
  ],
  load: measuring(() => import('../../store/bench/store.ts')),
}

const benchNames: CommandSpec = {
  name: 'bench names',
  summary: 'benchmark service discovery: DNS queries and change notifications',
  description:
    'Measures a node that stores service names and answers DNS queries over Ethernet. The benchmark ' +
    'needs root. It has two scenarios:\n\n' +
    '- queries: DNS queries from dnsperf, compared with dnsmasq if dnsmasq is installed\n' +
    '- watchers: the time until 100 watching clients learn that an entry has changed\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../../naming/bench/names.ts'))],
  options: { rounds: ROUNDS, seconds: seconds('2'), decide: DECIDE, check: CHECK },
  examples: [{ command: 'bench names', text: 'Run both scenarios (needs root, takes about two minutes)' }],
  load: measuring(() => import('../../naming/bench/names.ts')),
}

const benchFarm: CommandSpec = {
  name: 'bench farm',
  summary: 'benchmark the load balancer, and how it scales from 1 to 100 servers',
  description:
    'The benchmark runs in one process and needs no device. It has two scenarios:\n\n' +
    '- packets: the cost of balancing one small TCP segment, with 4,096 connections and 100 ' +
    "backends. The balancer's two modes, direct server return and NAT, are each compared with " +
    'forwarding the segment without load balancing.\n' +
    '- capacity: how many requests 1 to 100 simulated servers can answer, and where the bottleneck ' +
    'is. This scenario runs only once, regardless of --rounds.\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../../balancer/bench/farm.ts'))],
  options: { rounds: ROUNDS, seconds: seconds('1'), decide: DECIDE, check: CHECK },
  examples: [
    { command: 'bench farm', text: 'Run both scenarios (needs no root, takes about a minute)' },
    { command: 'bench farm capacity', text: 'Run only the scenario "capacity"' },
  ],
  load: measuring(() => import('../../balancer/bench/farm.ts')),
}

const benchCentre: CommandSpec = {
  name: 'bench centre',
  summary: 'measure how fast a configuration change reaches thousands of nodes',
  description:
    'Simulates a centre (the controller of a fleet) and its nodes in virtual time. Each node has a ' +
    '100 Mbit/s link with a delay of 5 ms in each direction. The simulation includes the real CPU ' +
    'time that the centre uses on this machine, so results vary slightly between runs.\n\n' +
    'For the method, see docs/benchmarks.md.',
  options: {
    nodes: {
      type: 'integer',
      value: 'N',
      min: 2,
      max: 20_000,
      summary: 'number of nodes to simulate',
      fallback: '1000',
    },
    rounds: { ...ROUNDS, max: 100, summary: 'number of configuration changes to measure', fallback: '3' },
    check: CHECK,
  },
  examples: [
    { command: 'bench centre', text: 'Run the benchmark with 1,000 nodes (needs no root)' },
    {
      command: 'bench centre --nodes 10000 --check',
      text: 'Check that a change reaches 10,000 nodes within the time limit (takes several minutes)',
    },
  ],
  load: async () => (await import('../../centre/cli/bench-centre.ts')).benchCentre,
}

const benchMapreduce: CommandSpec = {
  name: 'bench mapreduce',
  summary: 'compare the speed of a MapReduce word count with shell pipelines',
  description:
    'Counts the words in 64 MiB of text with a MapReduce job on three lab nodes. For comparison, ' +
    'the shell pipelines "tr | sort | uniq -c" and "tr | mawk" count the words of the same text. ' +
    'The benchmark needs root, and no lab named wordcount may be running.\n\n' +
    'For the method, see docs/benchmarks.md.',
  options: { rounds: ROUNDS, decide: DECIDE, check: CHECK },
  examples: [{ command: 'bench mapreduce', text: 'Run the benchmark (needs root, takes about two minutes)' }],
  load: measuring(() => import('../../cluster/bench/mapreduce.ts')),
}

const benchNfs: CommandSpec = {
  name: 'bench nfs',
  summary: "compare the speed of Putnext's NFS server with nfs-ganesha",
  description:
    'Measures two NFS servers: a Putnext node and nfs-ganesha. The NFS client nfs-cp copies a file ' +
    'to each server and back. The report includes the CPU time of client and server, and the ' +
    'number of bytes that the Putnext node copies in memory. The benchmark needs root and the ' +
    'Debian packages libnfs-utils, nfs-ganesha and nfs-ganesha-vfs.\n\n' +
    'For the method, see docs/benchmarks.md.',
  options: {
    rounds: ROUNDS,
    bytes: {
      type: 'integer',
      value: 'N',
      min: 1_000_000,
      max: 8_000_000_000,
      summary: 'size of the file, in bytes',
      fallback: '1000000000',
    },
    decide: DECIDE,
    check: CHECK,
  },
  examples: [{ command: 'bench nfs', text: 'Run the benchmark (needs root, takes one or two minutes)' }],
  load: measuring(() => import('../../nfs/bench/nfs.ts')),
}

/** The benchmarks, by the one of the core before which they stand. */
export const BENCH_COMMANDS_BEFORE: Readonly<Record<string, readonly CommandSpec[]>> = {
  'bench http': [benchRpc, benchTls],
  'bench modules': [benchStore, benchNames, benchFarm, benchCentre, benchMapreduce, benchNfs],
}
