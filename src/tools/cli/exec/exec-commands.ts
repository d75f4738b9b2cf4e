/** Declaration of `putnext exec`; see {@link CommandSpec}. */

import { type CommandSpec, type OptionSpec, STRICT_OPTION } from '../command.ts'
import { PRESET_VALUES } from '../lab/impair-values.ts'

const one = (value: string, summary: string): OptionSpec => ({ type: 'string', value, summary })
const many = (value: string, summary: string): OptionSpec => ({ ...one(value, summary), repeat: true })

export const EXEC_COMMAND: CommandSpec = {
  name: 'exec',
  knownAs: 'impair netem tc delay latency loss toxiproxy',
  summary: 'run any Linux program on a network that you can impair, restrict and capture',
  description:
    "Runs the program in a private network. A Putnext node relays the program's traffic to the " +
    'outside through ordinary kernel sockets, so the command needs no root.\n\n' +
    "The program runs as your user and keeps your terminal. The command exits with the program's " +
    "exit code or signal. With --json, the program's output goes to stderr.\n\n" +
    'An --event is one of these. TO has the format of to= in --impair. Without TO, the event applies to all ' +
    'external traffic.\n\n' +
    '- cut [TO] [direction=in] [for=TIME]: drop all packets, or those of one direction. Connections stay open.\n' +
    '- join [TO]: end the cuts.\n' +
    '- impair [TO] [PRESET] [KEY=VALUE...] [keep=yes] [for=TIME]: replace the faults. With keep=yes, only ' +
    'the given values change. After the time in for=, the values of --impair apply again.\n' +
    '- clear [TO]: remove the faults, except cuts.\n' +
    '- reset-connections [TO]: reset both ends of the open TCP connections, even during a cut. This includes ' +
    'idle connections and those to mocks.\n\n' +
    'The node that relays the traffic has resource limits. You can change the following limits ' +
    'with --limit:\n\n' +
    '- connections: the number of TCP connections.\n' +
    '- waitingSyns: the number of TCP connection attempts that are waiting for an answer.\n' +
    '- udpFlows: the number of UDP flows in each direction.\n' +
    "- names: the number of host names that the relay node remembers from the program's DNS " +
    'queries.\n' +
    '- decideMs: how long the function given with --connect may take, in milliseconds.\n\n' +
    'This command is not a sandbox: the program can still access your files, and any Unix socket ' +
    'that has a path. See docs/guides/exec.md.',
  options: {
    impair: {
      ...many(
        'WORDS',
        "impair traffic in both directions. Give settings such as 'delay=50ms loss=1%', or a preset such " +
          'as slow-4g. To impair only one destination, add the setting to=HOST:PORT',
      ),
      ...PRESET_VALUES,
    },
    event: many(
      'EVENT',
      'schedule a fault, as in \'at 5s: cut db:5432 for=3s\'. The fault can be "cut", "impair" or ' +
        '"reset-connections"',
    ),
    list: {
      type: 'flag',
      summary:
        'when the program exits, list the destinations that it contacted, on stderr and in ' +
        'putnext-allow.txt',
    },
    'list-file': one('FILE', 'like --list, but write the list to this file'),
    allow: many(
      'RULE',
      'allow this destination, and block all destinations that are not allowed. Give a pattern such as ' +
        "'*.example.org:443', or the path of a file of patterns, written as ./FILE",
    ),
    connect: one(
      'FILE',
      'ES module that exports a function "connect", which decides how to handle each connection',
    ),
    module: many(
      'MODULE',
      "pass the program's packets through this protocol module. Give the module's name or file, " +
        "followed by its options, as in './nat.ts KEY=VALUE'. If you use several modules, give the " +
        "modules in order from the node's IP layer to the program. Traffic on the program's own " +
        'localhost bypasses the modules, unless you name its port with --impair to=localhost:PORT. If ' +
        'the module fails, so does the command, and all traffic stops unless its options have onFault=remove',
    ),
    write: { ...one('FILE', "capture the program's packets to this pcapng file"), short: 'w' },
    node: one(
      'NODE',
      "send the program's connections through this running node instead of the kernel's sockets",
    ),
    publish: many(
      'PORTS',
      'forward a port of this host to the program, written as [ADDRESS:]HOST_PORT:PORT[/udp]',
    ),
    'host-port': many(
      'PORT',
      "let the program reach this port of the host's loopback interface, under the names localhost and " +
        'host.putnext.internal',
    ),
    subnet: many(
      'PREFIX',
      "subnet (/24 or /64) for the program's private network. That network normally uses 10.0.2.2, " +
        '10.0.2.100 and 10.0.2.127, so change the subnet if the program must reach a real host at one of ' +
        'these addresses',
    ),
    limit: many('KEY=NUMBER', 'change a resource limit of the relay, as in connections=50000'),
    strict: STRICT_OPTION,
    'close-timeout': {
      type: 'duration',
      value: 'TIME',
      summary:
        'maximum time to wait, after the program exits, for servers to read the data that it sent ' +
        '(default: 60s)',
    },
    name: one(
      'NAME',
      'give the relay node this name, so that you can inspect it with "putnext plumb", "capture", ' +
        '"connections" and "view"',
    ),
  },
  passThrough: 'COMMAND...',
  examples: [
    {
      command: 'exec --impair delay=150ms -- curl https://shop.example',
      text: 'Run curl with 150 ms of delay in each direction',
    },
    { command: 'exec --list -- npm install', text: 'List the hosts that "npm install" contacts' },
    {
      command: 'exec --allow ./putnext-allow.txt -- npm install',
      text: 'Allow only the destinations listed in a file',
    },
    {
      command: 'exec --node wg0 -- psql -h db.internal',
      text: 'Connect to a database through the WireGuard node wg0',
    },
  ],
  runsProgram: true,
  load: async () => (await import('./exec.ts')).exec,
}
