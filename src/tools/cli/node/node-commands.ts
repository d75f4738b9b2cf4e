/** Declarations of the commands for a single node; see {@link CommandSpec}. */

import { FAULT_POLICIES } from '../../../node/base/fault-policy.ts'
import { TIMER_MS_MAX } from '../../../stack/base/time.ts'
import { type CommandSpec, NODE, STRICT_OPTION } from '../command.ts'
import { NODE_RUN_COMMAND } from './node-run-command.ts'

const nodeStop: CommandSpec = {
  name: 'node stop',
  knownAs: 'down stop destroy rm',
  summary: 'shut a running node down gracefully',
  arguments: [NODE],
  examples: [{ command: 'node stop n1', text: 'Stop n1, with the same effect as SIGTERM' }],
  load: async () => (await import('./node-status.ts')).nodeStop,
}

const nodeStatus: CommandSpec = {
  name: 'node status',
  knownAs: 'status list ls ps ip ifconfig',
  summary: 'show the status of one running node, or list all nodes',
  description:
    'Each module that has failed gets a warning, and the exit code is 3, until it is replaced or dismissed. ' +
    'Further warnings give the verdict: what the node has dropped, delayed or skipped since it started, ' +
    'although no setting asked for it.',
  arguments: [{ ...NODE, optional: true }],
  options: {
    events: { type: 'flag', summary: "also show the node's most recent events" },
    strict: STRICT_OPTION,
  },
  examples: [
    { command: 'node status', text: 'List the nodes that run on this machine' },
    { command: 'node status inetd/n1 --events', text: 'Show one node and its recent events' },
  ],
  load: async () => (await import('./node-status.ts')).nodeStatus,
}

const nodeInspect: CommandSpec = {
  name: 'node inspect',
  summary: 'let a debugger attach to a running node',
  description:
    'Opens an inspector port on 127.0.0.1 until you press Ctrl-C. Attach to it with VS Code, ' +
    'chrome://inspect or "node inspect", and set breakpoints in your modules by file and line. They ' +
    'still hold after "putnext plumb NODE reload". At a breakpoint the whole process stands still, so ' +
    'its peers may time out. When the debugger or this command ends, the node goes on.\n\n' +
    "The port belongs to this command, so it also works for a node in a lab's namespace, and the lab's " +
    'network cannot reach it. On Linux, only you and root can attach. A debugger can run any code, so ' +
    'a node refuses if its process has a node with modules.trusted or audit.requireSigned.',
  arguments: [NODE],
  options: {
    port: {
      type: 'integer',
      value: 'PORT',
      min: 0,
      max: 65_535,
      summary: 'port on 127.0.0.1 for the debugger; 0 chooses a free one',
      fallback: '9229',
    },
  },
  examples: [
    { command: 'node inspect inetd/n1', text: 'Let a debugger attach to a node of a lab, at 127.0.0.1:9229' },
    { command: 'node inspect n2 --port 9230', text: 'Debug a second node at the same time' },
  ],
  streams: true,
  runsUntilStopped: true,
  load: async () => (await import('./node-inspect.ts')).nodeInspect,
}

const plumb: CommandSpec = {
  name: 'plumb',
  knownAs: 'push pop modules link',
  summary: 'show and change the modules of a running node',
  description:
    'Each link of a node is a stream: a stack of modules between IP and the device. The actions are:\n\n' +
    '- show [LINK]: show the modules on one link, or on all links.\n' +
    '- push LINK MODULE [KEY=VALUE...]: add a module at the top of the link.\n' +
    '- insert LINK MODULE [KEY=VALUE...] --below LABEL: add a module below another module.\n' +
    '- set LINK [LABEL] KEY=VALUE...: change the settings of a module.\n' +
    '- set tcp [KEY=VALUE...]: change the TCP settings, or show them all if you give no value. See ' +
    'docs/reference/tcp-settings.md.\n' +
    '- remove LINK LABEL: remove a module.\n' +
    '- pop LINK: remove the topmost module.\n' +
    "- ioctl LINK COMMAND [JSON]: send a control command to the link's modules.\n" +
    '- reload FILE: load a changed module file, and replace all running instances of its modules. If ' +
    'the new code fails to load or open, the old instances keep running.\n' +
    '- dismiss [LINK [MODULE]]: forget failed modules, by default all. A link that one of them has ' +
    'stopped opens without it.\n' +
    '- modules: list the available modules.\n\n' +
    'If the node has only one link, you can leave out LINK with push, insert, set, remove and pop. ' +
    "In a lab, the link self leads to the node's Linux programs, and counts only on a node without other links.\n\n" +
    'MODULE is the name of a module, or the path of a module file to load. LABEL is the name of a ' +
    'module instance, as printed by "show".\n\n' +
    'A module that has failed is shown until you reload it, push it again or dismiss it. On a busy ' +
    'connection, pop, remove, set and reload wait up to 5 s for the module to pass on the data that it ' +
    'holds. If it still holds data then, pop, remove and reload fail and change nothing.',
  arguments: [
    NODE,
    {
      name: 'ACTION',
      summary: 'one of show, push, insert, set, remove, pop, ioctl, reload, dismiss and modules',
      optional: true,
      values: async () => (await import('../plumb/plumb.ts')).ACTIONS,
    },
    {
      name: 'WORDS',
      summary: 'arguments of the action',
      optional: true,
      repeat: true,
      related: async line => (await import('./link-names.ts')).plumbWords(line),
    },
  ],
  options: {
    below: {
      type: 'string',
      value: 'LABEL',
      related: async line => (await import('./link-names.ts')).plumbLabels(line),
      summary: 'with insert: put the new module directly below this module instance',
    },
    'on-fault': {
      type: 'string',
      value: 'POLICY',
      choices: FAULT_POLICIES,
      summary:
        'with push or insert: if the module fails, remove it and leave the link open, or stop the link ' +
        "(default: the module's own onFault, or else stop)",
    },
    force: {
      type: 'flag',
      short: 'f',
      summary: 'with remove or pop: remove the module even if the link needs it',
    },
    'allow-older': {
      type: 'flag',
      summary:
        'with push, insert or reload: accept a signed module even if the node has already loaded a newer ' +
        'version',
    },
    watch: { type: 'flag', short: 'w', summary: 'with reload: reload the file whenever it changes' },
    all: {
      type: 'flag',
      short: 'a',
      summary:
        "with show: also show the node's other stacks of modules, such as those of TCP connections, " +
        'and not only those of links. Add --verbose to also show counters that are zero',
    },
  },
  examples: [
    { command: 'plumb inetd/n1', text: 'Show the modules on each link, from IP down to the device' },
    {
      command: 'plumb n1 push eth0 impair delay=10ms loss=1%',
      text: 'Add delay and packet loss to the link eth0',
    },
    {
      command: 'plumb n1 set eth0 impair loss=0%',
      text: 'Turn off the packet loss of a running impair module',
    },
    { command: 'plumb n1 set tcp', text: 'Show the value, range and meaning of each TCP setting' },
    { command: 'plumb n1 push eth0 ./hop/hop.mjs', text: 'Push your own module onto a link' },
    { command: 'plumb n1 reload ./hop/hop.mjs --watch', text: 'Reload a module whenever you save its file' },
    { command: 'plumb n1 pop', text: "Remove the topmost module from the node's only link" },
  ],
  runsUntilStopped: args => args.flag('watch'),
  load: async () => (await import('../plumb/plumb.ts')).plumb,
}

const ping: CommandSpec = {
  name: 'ping',
  summary: 'send ICMP echo requests from a node',
  arguments: [
    NODE,
    {
      name: 'ADDRESS',
      related: async line => (await import('../names.ts')).peerNames(line),
      summary: 'IPv4 or IPv6 address to ping',
    },
  ],
  options: {
    count: {
      type: 'integer',
      short: 'c',
      value: 'N',
      min: 1,
      max: 1_000_000,
      summary: 'number of requests to send',
      fallback: '4',
    },
    interval: {
      type: 'duration',
      short: 'i',
      value: 'TIME',
      min: 0,
      max: TIMER_MS_MAX,
      summary: 'time between requests',
      fallback: '1s',
    },
    size: {
      type: 'integer',
      short: 's',
      value: 'BYTES',
      min: 0,
      max: 65_507,
      summary: 'payload size of each request, in bytes',
      fallback: '56',
    },
    timeout: {
      type: 'duration',
      short: 'W',
      value: 'TIME',
      min: 1,
      summary: 'maximum time to wait for each reply',
      fallback: '1s',
    },
    ttl: {
      type: 'integer',
      short: 't',
      value: 'N',
      min: 1,
      max: 255,
      summary: 'TTL (IPv4) or hop limit (IPv6) of the requests',
    },
  },
  examples: [
    { command: 'ping n1 10.77.1.1', text: 'Ping 10.77.1.1 from n1' },
    { command: 'ping pair/n1 fd77:2::2 -c 100 -i 10ms', text: 'Send 100 requests over IPv6, 10 ms apart' },
  ],
  load: async () => (await import('./ping.ts')).ping,
}

const capture: CommandSpec = {
  name: 'capture',
  knownAs: 'tcpdump tshark wireshark pcap sniff',
  summary: "print a node's packets, or capture them to a pcapng file",
  description:
    'On a terminal, the command prints a line for each packet, like tcpdump: time, link, direction, ' +
    'addresses, protocol, flags and length. The length of TCP and UDP is that of the payload. If the ' +
    'terminal falls about 10,000 lines behind, a line says how many packets are not shown. A file or ' +
    'a pipe gets pcapng; use --text to get the lines there.\n\n' +
    'Without --at, the command records every packet that crosses the node, on all of its links. In a lab, that ' +
    "includes the packets of the node's Linux programs. Their calls to the node itself are on the link self. " +
    'A forwarded packet is recorded once, where it arrives. ' +
    'One whose addresses or ports the node rewrites is recorded before and after.\n\n' +
    'Each link of a node is a stack of modules, with IP at the top and the device at the bottom. The ' +
    'command can capture packets at any point in that stack. Use --at to name the module below which ' +
    'to capture. For example, eth0/impair captures below the impair module, and eth0/head captures ' +
    'above all modules.\n\n' +
    'With --kernel, the command captures on a kernel network interface instead. The interface "any", and ' +
    'filters in the full syntax of tcpdump, need the optional package "cap".\n\n' +
    'The --filter option accepts the commonly used part of the pcap-filter(7) syntax:\n\n' +
    '- protocols: ip, ip6, arp, tcp, udp, sctp, icmp, icmp6, igmp, esp, ah, pim, vrrp, proto 47\n' +
    '- addresses: host 10.77.1.2, net 10.0.0.0/8, multicast\n' +
    '- ports: port 80, port domain, portrange 6000-6008\n' +
    '- qualifiers: src, dst and a protocol, as in "tcp dst port 80"\n' +
    '- packet sizes: less 100, greater 1000\n' +
    '- VLAN tags, where Ethernet frames are captured: vlan, vlan 10\n' +
    '- operators: and, or, not and parentheses\n\n' +
    'In a lab, prefer "host NAME", which matches all addresses that the lab gives to that node. ' +
    'Unlike tcpdump, a filter always looks behind VLAN tags and IPv6 extension headers. For byte ' +
    'comparisons, use -w - and pipe the output into "tcpdump -r - FILTER".',
  arguments: [
    { name: 'NODE', summary: 'name of a node or, with --kernel, of a network interface', names: 'nodes' },
  ],
  optionForExtraWords: 'filter',
  options: {
    write: {
      type: 'string',
      short: 'w',
      value: 'FILE',
      summary: 'file to write the capture to, or - for stdout',
      fallback: 'stdout, unless it is a terminal',
    },
    text: { type: 'flag', summary: 'print a line for each packet, even if stdout is not a terminal' },
    at: {
      type: 'string',
      value: 'LINK[/LABEL]',
      related: async line => (await import('./link-names.ts')).boundaryNames(line),
      summary: 'link to capture on, and the module below which to capture',
      fallback: 'every packet that crosses the node, once',
    },
    count: { type: 'integer', short: 'c', value: 'N', min: 1, summary: 'stop after N packets' },
    seconds: {
      type: 'number',
      value: 'N',
      min: 0.001,
      max: TIMER_MS_MAX / 1_000,
      summary: 'stop after N seconds',
    },
    snaplen: {
      type: 'integer',
      short: 's',
      value: 'BYTES',
      min: 64,
      max: 262_144,
      summary: 'maximum number of bytes to save from each packet',
    },
    filter: {
      type: 'string',
      value: 'TEXT',
      summary: "capture only packets that match this tcpdump expression, such as 'tcp port 80'",
    },
    kernel: { type: 'flag', summary: 'capture on the kernel network interface named by NODE' },
  },
  examples: [
    { command: 'capture n1', text: 'Print a line for each packet until you press Ctrl-C' },
    { command: 'capture n1 --text | grep RST', text: 'Search the lines for TCP resets' },
    { command: 'capture n1 -w n1.pcapng --count 100', text: 'Capture 100 packets to a file' },
    { command: 'capture n1 -w pings.pcapng --filter icmp', text: 'Capture only ICMP packets' },
    {
      command: 'capture n1 --at eth0/impair -w - | tshark -r -',
      text: 'Capture below the module "impair", and watch the packets live in tshark',
    },
    {
      command: 'capture --kernel veth0 -w kernel.pcapng',
      text: 'Capture on the Linux interface veth0 instead of on a node',
    },
  ],
  runsUntilStopped: args => (args.number('count') ?? args.number('seconds')) === undefined,
  load: async () => (await import('./capture.ts')).capture,
}

const inject: CommandSpec = {
  name: 'inject',
  knownAs: 'tcpreplay',
  summary: "inject packets into a node's link, or replay a capture",
  description:
    'Each link of a node is a stack of modules, with IP at the top and the device at the bottom. The ' +
    'command can inject packets at any point in that stack. Use --at to name the module below which ' +
    'to inject. By default the packets travel up towards IP, as if the node had received them. With ' +
    '--down, they travel towards the device.\n\n' +
    'The command skips these packets in FILE:\n\n' +
    '- packets that were truncated during capture\n' +
    '- packets that the capture marks as outgoing (with --down, those that it marks as incoming)\n' +
    '- non-IP frames such as ARP, if you inject at a point that carries IP packets instead of ' +
    'Ethernet frames',
  arguments: [NODE, { name: 'FILE', summary: 'pcapng or pcap file to replay, up to 64 MiB', optional: true }],
  options: {
    at: {
      type: 'string',
      value: 'LINK[/LABEL]',
      related: async line => (await import('./link-names.ts')).boundaryNames(line),
      summary: 'link to inject into, and the module below which to inject',
      fallback: "the node's first link that can carry packets, between IP and that link's topmost module",
    },
    down: { type: 'flag', summary: 'send the packets towards the device instead of towards IP' },
    hex: {
      type: 'string',
      value: 'BYTES',
      summary: 'inject one packet, given in hexadecimal, instead of reading FILE',
    },
    count: {
      type: 'integer',
      short: 'c',
      value: 'N',
      min: 1,
      max: 1_000_000,
      summary: 'total number of packets to inject; the capture is repeated if it has fewer packets',
      fallback: 'each packet once',
    },
    rate: {
      type: 'integer',
      short: 'r',
      value: 'N',
      min: 1,
      max: 100_000,
      summary: 'number of packets to inject per second',
      fallback: '1000',
    },
  },
  examples: [
    { command: 'inject n1 n1.pcapng', text: 'Replay the packets that n1 received' },
    {
      command: 'inject n1 n1.pcapng --at eth0/hop --count 10000 --rate 5000',
      text: 'Inject 10,000 packets below the module hop, at 5,000 per second',
    },
  ],
  load: async () => (await import('./inject.ts')).inject,
}

const copies: CommandSpec = {
  name: 'copies',
  summary: 'count the copies of a Node.js program or a running node',
  description:
    'With a command after --, runs that command and counts the copies of all its Node.js processes. When it ends, ' +
    'a report on stderr shows how often each byte was copied, and where. Output, signals and the exit code are ' +
    "the program's. With --json, the program's stdout goes to stderr.\n\n" +
    'With --compare, counts the copies of two shell commands, and then times them in turns without the profiler. ' +
    'The report says whether the second needs less CPU time, or that it cannot tell.\n\n' +
    "With a NODE, shows that node's own counters. " +
    'The first line shows the totals since the node started. Each later line covers the time since ' +
    'the previous line. The columns are:\n\n' +
    '- moved: the sum of the next two columns.\n' +
    '- sent, received: bytes that programs passed through their sockets. The larger number is the payload.\n' +
    '- stack: bytes copied inside the stack, also by calls such as copymsg in your own modules.\n' +
    '- edge: bytes copied between the stack and a program.\n' +
    '- kernel: bytes that the kernel copied when the node read from or wrote to the device.\n' +
    '- link: bytes copied into the memory that a lab link shares with the next node.\n' +
    '- port: bytes that Putnext copied between the node and programs in other processes.\n' +
    '- port/kernel: bytes that the kernel copied in the Unix sockets to those programs.\n' +
    '- copied/byte: the total number of bytes copied, divided by the payload.',
  arguments: [{ ...NODE, optional: true }],
  passThrough: 'COMMAND...',
  isPassThroughAlone: true,
  options: {
    interval: {
      type: 'duration',
      short: 'i',
      value: 'TIME',
      min: 100,
      max: 3_600_000,
      summary: 'for a node: time between lines of output',
      fallback: '1s',
    },
    count: { type: 'integer', short: 'c', value: 'N', min: 1, summary: 'for a node: stop after N lines' },
    compare: {
      type: 'string',
      value: 'BEFORE AFTER',
      summary: 'compare the copies, times and memory of two commands, each in quotes',
      extraWordHint: "put each command in quotes: --compare 'node before.js' 'node after.js'",
    },
    rounds: {
      type: 'integer',
      value: 'N',
      min: 1,
      max: 1_000,
      summary: 'with --compare: how often each command is timed',
      fallback: '16',
    },
    timeout: {
      type: 'duration',
      value: 'TIME',
      min: 1_000,
      max: 86_400_000,
      summary: 'with --compare: fail if one run takes longer',
      fallback: '1m',
    },
    limit: {
      type: 'number',
      value: 'N',
      min: 0,
      summary: 'exit with 3 if the program makes more than N copies per byte in user space',
    },
    bytes: {
      type: 'string',
      value: 'SIZE',
      summary: 'the payload by which copies are divided, such as 100MB; a bare number is bytes',
      fallback: "the traffic of the program's sockets",
    },
    shortest: {
      type: 'integer',
      value: 'BYTES',
      min: 16,
      max: 1_048_576,
      summary: 'the shortest copy that always gets its line; the lines of shorter ones are sampled',
      fallback: '4096',
    },
    output: {
      type: 'string',
      short: 'o',
      value: 'FILE',
      summary: 'also write the profile to a file, as JSON; a comparison is HTML, unless FILE ends in .json',
    },
  },
  examples: [
    { command: 'copies -- node app.js', text: 'Find the places where a program copies its data' },
    { command: 'copies --limit 2.1 -- node upload-test.js', text: 'Fail a CI job if a change adds a copy' },
    {
      command: "copies --compare 'node before.js' 'node after.js'",
      text: 'Find out whether removing a copy has paid',
    },
    { command: 'copies n1', text: 'Print one line about a node per second until you press Ctrl-C' },
    { command: 'copies n1 --count 1', text: 'Print the totals since the node started' },
  ],
  streams: true,
  runsUntilStopped: args =>
    args.rest.length === 0 && args.number('count') === undefined && args.string('compare') === undefined,
  runsProgram: args => args.rest.length > 0,
  load: async () => (await import('./copies.ts')).copies,
}

export const NODE_COMMANDS: readonly CommandSpec[] = [
  NODE_RUN_COMMAND,
  nodeStatus,
  nodeStop,
  nodeInspect,
  plumb,
  capture,
  inject,
  copies,
  ping,
]
