/** The benchmarks of the core; see {@link CommandSpec}. */
import type { CommandSpec, OptionSpec } from '../command.ts'
import { benchLoader, CHECK, DECIDE, ROUNDS, scenarios, seconds, timingOptions } from './bench-options.ts'

const INPROC: OptionSpec = {
  type: 'flag',
  summary: 'measure traffic between two Putnext stacks in one process, which needs no TUN device and no root',
}

const benchUdp: CommandSpec = {
  name: 'bench udp',
  groupSummary: 'Run benchmarks, and compare their results.',
  groupKnownAs: 'benchmark',
  summary: "compare the speed of Putnext's UDP with other network stacks",
  description:
    'Measures how fast a Putnext node echoes UDP datagrams through a TUN device, first with many ' +
    'datagrams in flight and then with one at a time. For comparison, the benchmark also measures ' +
    "the Linux kernel's UDP, and a minimal echo program that is written in C. It measures the " +
    'userspace network stacks gVisor and lwIP too, if they are installed. The benchmark needs ' +
    'root, except with --inproc.\n\n' +
    'For the method, see docs/benchmarks.md.',
  options: {
    rounds: ROUNDS,
    seconds: seconds('1, or 3 with --inproc'),
    bytes: {
      type: 'integer',
      value: 'N',
      min: 8,
      max: 1_400,
      summary: 'size of each datagram, in bytes',
      fallback: '64',
    },
    window: {
      type: 'integer',
      value: 'N',
      min: 1,
      max: 1_024,
      summary: 'number of datagrams that the client keeps in flight (sent, but not yet echoed)',
      fallback: '64',
    },
    pings: {
      type: 'integer',
      value: 'N',
      min: 0,
      summary:
        'number of pings that the node must answer in an additional flood test (ping -f), which runs ' +
        'once for IPv4 and once for IPv6',
      fallback: '10000',
    },
    ipv6: { type: 'flag', short: '6', summary: 'use IPv6 instead of IPv4' },
    inproc: INPROC,
    decide: DECIDE,
    check: CHECK,
  },
  examples: [
    { command: 'bench udp', text: 'Run the full benchmark (needs root, takes about two minutes)' },
    {
      command: 'bench udp --inproc --rounds 3 --json',
      text: 'Run three rounds without root, and print the results as JSON',
    },
  ],
  load: benchLoader(() => import('../../bench/udp/udp.ts')),
}

const benchTcp: CommandSpec = {
  name: 'bench tcp',
  summary: "compare the speed of Putnext's TCP with other network stacks",
  description:
    "Measures Putnext's TCP through TUN devices. For comparison, the benchmark also measures the " +
    "Linux kernel's TCP, node:net, and a minimal TCP that is written in C. It measures the " +
    'userspace network stacks gVisor and lwIP too, if they are installed. The benchmark needs ' +
    'root.\n\n' +
    'The scenarios are:\n\n' +
    '- bulk: throughput and round-trip time between a node and the kernel, with offload\n' +
    '- plain: the measurements of "bulk", without offload\n' +
    '- modules: the measurements of "bulk", through an empty module of each kind\n' +
    '- first: throughput in the first second after a node has started\n' +
    '- pair: throughput between two Putnext stacks\n' +
    '- wire: throughput between two Putnext stacks on an Ethernet link\n' +
    '- churn: how fast connections are opened and closed\n' +
    '- lossnone, lossrare, losssome, lossmuch: throughput with 0%, 0.1%, 1% and 3% packet loss\n' +
    '- reorder: throughput when 1% of the packets arrive out of order\n' +
    '- fairness: how evenly several connections share one link\n' +
    '- flood: whether ordinary clients can connect during a SYN flood\n' +
    '- hold: the memory that 1,000,000 open connections use\n\n' +
    'The scenario "hold" needs 5 GB of memory, so it runs only if you name it.\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../../bench/tcp/tcp.ts'))],
  options: timingOptions(seconds('1')),
  examples: [
    { command: 'bench tcp', text: 'Run every scenario except "hold" (needs root)' },
    {
      command: 'bench tcp bulk pair --rounds 7',
      text: 'Run the scenarios "bulk" and "pair" for seven rounds',
    },
  ],
  load: benchLoader(() => import('../../bench/tcp/tcp.ts')),
}

const benchWireguard: CommandSpec = {
  name: 'bench wireguard',
  summary: "compare the speed of Putnext's WireGuard with wireguard-go",
  description:
    'Measures the throughput of one TCP connection through a WireGuard tunnel, in each direction. ' +
    'One end of the tunnel is a Putnext node. For comparison, the benchmark replaces that node ' +
    "with wireguard-go and the kernel's TCP. The benchmark needs root, wireguard-go and wg.\n\n" +
    'For the method, see docs/benchmarks.md.',
  options: timingOptions(seconds('2')),
  examples: [{ command: 'bench wireguard', text: 'Run the benchmark (needs root, takes about a minute)' }],
  load: benchLoader(() => import('../../bench/wireguard/wireguard.ts')),
}

const benchWatch: CommandSpec = {
  name: 'bench watch',
  summary: 'measure how much "putnext view" slows a node down',
  description:
    'Two nodes echo small datagrams, and the web UI watches only one of them. The benchmark ' +
    'compares their packet rates. It makes this comparison twice: once while the web UI shows its ' +
    "diagram of the node's modules, and once while that diagram is closed. The benchmark needs " +
    'root.\n\n' +
    'For the method, see docs/benchmarks.md.',
  options: timingOptions(seconds('2')),
  examples: [{ command: 'bench watch', text: 'Run the benchmark (needs root, takes about a minute)' }],
  load: benchLoader(() => import('../../bench/watch/watch.ts')),
}

const benchLink: CommandSpec = {
  name: 'bench link',
  summary: 'measure how accurately a lab link emulates delay and rate',
  description:
    "Measures a lab link between two hosts that use the Linux kernel's stack. The benchmark needs " +
    'root, bash, ping from iputils, and a C compiler. It has four scenarios:\n\n' +
    '- delay: the actual delay of links that are set to delays from 200 µs to 300 ms\n' +
    '- rate: the actual throughput of links that are limited to rates from 1 Mbit/s to 2 Gbit/s\n' +
    '- queue: ping times during a download, with fq_codel and with droptail\n' +
    '- packets: the error and loss of a delayed link at up to 200,000 packets a second\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../../bench/link/link.ts'))],
  options: timingOptions(seconds('1')),
  examples: [{ command: 'bench link', text: 'Run all scenarios (needs root, takes about three minutes)' }],
  load: benchLoader(async features => {
    const link = await import('../../bench/link/link.ts')
    return { ...link, run: link.run.bind(null, features) }
  }),
}

const benchExec: CommandSpec = {
  name: 'bench exec',
  summary: 'compare the network speed of "putnext exec" with similar tools',
  description:
    'Measures the network that "putnext exec" gives a program. For comparison, the benchmark also ' +
    'measures slirp4netns and pasta, if they are installed. Both are tools that connect a network ' +
    'namespace to the outside without root. The benchmark needs root and bash. It has five ' +
    'scenarios:\n\n' +
    '- bulk: throughput\n' +
    '- turns: the speed of request-reply exchanges, and of opening new connections\n' +
    '- unread: how fast an echo is answered while 100 other connections have downloads that the ' +
    'program does not read\n' +
    '- first: download speed in the first second after the tool has started\n' +
    '- start: the time that the tool needs to start a program\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../../bench/exec/exec.ts'))],
  options: timingOptions(seconds('1')),
  examples: [{ command: 'bench exec', text: 'Run all scenarios (needs root, takes about four minutes)' }],
  load: benchLoader(() => import('../../bench/exec/exec.ts')),
}

const benchHttp: CommandSpec = {
  name: 'bench http',
  summary: "compare an HTTP server's speed on Putnext and on the kernel's TCP",
  description:
    "Runs the same Node.js server on a node's stack and on kernel sockets, and compares the results. " +
    'The benchmark needs root.\n\n' +
    'The scenarios are http1 (node:http), express, http2 (node:http2) and grpc (@grpc/grpc-js). The ' +
    'http1 and express scenarios use wrk as the client. The express and grpc scenarios run only if ' +
    'their package is installed.\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../../bench/http/http.ts'))],
  options: timingOptions(seconds('2'), '7'),
  examples: [
    { command: 'bench http', text: 'Run all scenarios (needs root, takes four to eight minutes)' },
    { command: 'bench http http1 --rounds 9', text: 'Run only the scenario http1, for nine rounds' },
  ],
  load: benchLoader(() => import('../../bench/http/http.ts')),
}

const benchProcessors: CommandSpec = {
  name: 'bench processors',
  summary: 'measure how much faster a Putnext node gets with a second CPU core',
  description:
    'Measures how much faster a server program gets with a second CPU core. The program runs ' +
    "inside a Putnext node, as the node's services.app. For comparison, it also runs on kernel " +
    'sockets, where it uses node:cluster for the second core. The benchmark needs root. It has ' +
    'three scenarios:\n\n' +
    '- compute: a request handler that computes for 50 µs\n' +
    '- http: the handler of "compute" in a node:http server, with the load generator wrk as the ' +
    'client\n' +
    '- express: an Express server, if Express is installed\n\n' +
    'For the method, see docs/benchmarks.md.',
  arguments: [scenarios(() => import('../../bench/processors/processors.ts'))],
  options: timingOptions(seconds('1')),
  examples: [{ command: 'bench processors', text: 'Run all scenarios (needs root, takes about 90 seconds)' }],
  load: benchLoader(() => import('../../bench/processors/processors.ts')),
}

const benchModules: CommandSpec = {
  name: 'bench modules',
  summary: 'measure the time that each protocol module adds to a message',
  description:
    'Sends messages through a stack of 0 to 16 modules that do nothing, and reports the time that ' +
    'each extra module adds. It also reports the time of a module of your own, whose calls are checked. ' +
    'That measurement lasts five times as long as the others. ' +
    'The benchmark runs in one process and needs no device.\n\n' +
    'For the method, see docs/benchmarks.md.',
  options: timingOptions({ ...seconds('0.2'), min: 0.01 }, '7'),
  examples: [{ command: 'bench modules', text: 'Run the benchmark (needs no root, takes about a minute)' }],
  load: benchLoader(() => import('../../bench/modules/modules.ts')),
}

const benchFilter: CommandSpec = {
  name: 'bench filter',
  summary: "measure the packet filter's time per packet with 1,000 rules",
  description:
    'Measures two kinds of packets: packets of established connections, and the first packet of a new ' +
    'connection, which is checked against every rule. The benchmark runs in one process and needs no ' +
    'device.\n\n' +
    'For the method, see docs/benchmarks.md.',
  options: timingOptions({ ...seconds('0.3'), min: 0.01 }, '7'),
  examples: [
    { command: 'bench filter', text: 'Run the benchmark (needs no root, takes less than a minute)' },
  ],
  load: benchLoader(() => import('../../bench/filter/filter.ts')),
}

const benchCopies: CommandSpec = {
  name: 'bench copies',
  arguments: [
    {
      name: 'KEY=VALUE',
      summary: 'options for the module given with --module',
      optional: true,
      repeat: true,
    },
  ],
  summary: 'measure the cost of copying data, and of other overheads',
  description:
    'Runs the same data transfer in several variants, which the output calls "arms". Each variant ' +
    'changes one aspect of the transfer, such as the number of copies, layers or processes, or the ' +
    'use of offload. For example, one variant copies the data at every layer, and another never ' +
    'copies it. For comparison, the benchmark also runs the transfer without Putnext: on kernel ' +
    'sockets, on node:net, and with a C program on a TUN device.\n\n' +
    'The benchmark first measures transfers with different message sizes. It then measures three ' +
    'small applications: one serves a file, one relays the data that it receives, and one parses ' +
    'the data that it receives.\n\n' +
    'With --module, the benchmark measures only your module. It reports the copies and the time that ' +
    'the module adds, both for sending and for receiving. A tunnel, a transport or a protocol with ' +
    'sockets runs between two stacks in one process.\n\n' +
    'The benchmark uses TUN devices if you can start labs, with or without root. Otherwise, or with ' +
    '--inproc, it uses two stacks in one process. The run in one process has one extra variant, which ' +
    'measures the cost of computing a keyed hash of each packet.\n\n' +
    'For the variants, see docs/benchmarks.md. For your own, see docs/guides/copy-avoidance.md.',
  options: {
    arm: {
      type: 'string',
      value: 'FILE',
      repeat: true,
      summary:
        "add your own variant. FILE defines the variant's modules, its device, and how it reads and " +
        'writes data',
    },
    rounds: { ...ROUNDS, fallback: '9, or 10 with --quick' },
    seconds: {
      ...seconds('1, or at most 0.1 with --quick'),
      summary:
        'duration of each transfer of 64 KiB messages, in seconds. The other measurements change in proportion',
    },
    'extra-copy': {
      type: 'flag',
      summary: 'measure only the cost of one copy, by comparing the variants extra-copy and standard',
    },
    quick: {
      type: 'flag',
      summary: 'finish within 90 seconds, by using fewer message sizes and shorter measurements',
    },
    inproc: INPROC,
    module: {
      type: 'string',
      short: 'm',
      value: 'FILE',
      summary:
        'compare a link that has this module with one that does not; with --inproc, both ends of the link get the module',
    },
    output: { type: 'string', short: 'o', value: 'FILE', summary: 'also write an HTML report to this file' },
    decide: DECIDE,
    check: CHECK,
  },
  examples: [
    {
      command: 'bench copies --module hop/hop.mjs',
      text: 'Measure the copies and the time of your own module',
    },
    {
      command: 'bench copies --quick --arm arm.ts',
      text: 'Compare your own variant, such as a copy of docs/examples/modules/arm.ts, with the built-in ones',
    },
    { command: 'bench copies --quick -o copies.html', text: 'Write a report that you can open in a browser' },
    {
      command: 'bench copies --json > copies.json',
      text: 'Save a full run as JSON (takes about ten minutes)',
    },
  ],
  load: benchLoader(async features => {
    const { run, needsUserNamespace } = await import('../../bench/copies/copies.ts')
    return { run: ({ only: _, ...given }) => run(features, given), needsUserNamespace }
  }),
}

export const BENCH_COMMANDS: readonly CommandSpec[] = [
  benchUdp,
  benchTcp,
  benchWireguard,
  benchHttp,
  benchProcessors,
  benchModules,
  benchFilter,
  benchWatch,
  benchLink,
  benchExec,
  benchCopies,
]
