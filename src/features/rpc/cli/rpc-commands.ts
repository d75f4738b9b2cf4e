/** Declarations of the ONC RPC commands, which use a node's stack or the kernel's; see {@link CommandSpec}. */
import { TIMER_MS_MAX } from '../../../stack/base/time.ts'
import {
  type ArgumentSpec,
  type CommandSpec,
  type OptionSpec,
  portOption,
} from '../../../tools/cli/command.ts'

const HOST: ArgumentSpec = {
  name: 'HOST',
  summary: 'IP address of the server, or a host name that this machine can resolve',
}

const STACK: Readonly<Record<string, OptionSpec>> = {
  node: {
    type: 'string',
    short: 'n',
    value: 'NODE',
    summary:
      "connect through this node's stack. Give the node's name, LAB/NODE, or the path of its control " +
      'socket',
  },
  kernel: {
    type: 'flag',
    short: 'k',
    summary: "connect through the kernel's stack. You must give either --kernel or --node",
  },
  wait: {
    type: 'duration',
    short: 'w',
    value: 'TIME',
    min: 1,
    max: TIMER_MS_MAX,
    summary: 'maximum time to wait for each reply',
    fallback: '10s',
  },
}

const SERVER: Readonly<Record<string, OptionSpec>> = {
  ...STACK,
  transport: {
    type: 'string',
    short: 't',
    value: 'NAME',
    choices: ['tcp', 'udp'],
    summary: 'transport protocol to use',
    fallback: 'tcp',
  },
  port: portOption('port of the server', 'the port that rpcbind on HOST reports'),
  uid: {
    type: 'integer',
    value: 'N',
    min: 0,
    max: 0xffff_ffff,
    summary: "user ID to send as the caller's identity, using AUTH_SYS",
    fallback: 'AUTH_NONE, which sends no identity',
  },
}

const info: CommandSpec = {
  name: 'rpc info',
  groupSummary: 'Query and call ONC RPC servers.',
  knownAs: 'rpcinfo rpcbind portmap',
  summary: "list the RPC programs registered with a host's rpcbind",
  description:
    'Prints the program, version, transport, address, name and owner of each registration. The ' +
    'command tries rpcbind version 4, then version 3, and then the portmapper (version 2), until one ' +
    'of them answers.',
  arguments: [HOST],
  options: {
    ...STACK,
    port: portOption('port of rpcbind', '111'),
    short: {
      type: 'flag',
      short: 's',
      summary: 'print one line per program instead of one per registration',
    },
    portmapper: {
      type: 'flag',
      short: 'P',
      summary: 'query only the portmapper (version 2), which reports neither IPv6 addresses nor owners',
    },
  },
  examples: [
    {
      command: 'rpc info 10.77.1.1 --node n1',
      text: 'List the RPC programs on 10.77.1.1, connecting through the stack of n1',
    },
    { command: 'rpc info 127.0.0.1 -k -s', text: 'Print a short list of the RPC programs on this machine' },
  ],
  load: async () => (await import('./rpc-info.ts')).rpcInfo,
}

const ping: CommandSpec = {
  name: 'rpc ping',
  summary: 'measure the round-trip time of an empty RPC call',
  description:
    'Calls procedure 0 of the program, which does nothing. The exit code is 1 if no call was answered.',
  arguments: [
    HOST,
    {
      name: 'PROG',
      summary:
        'RPC program, as a number (such as 0x20000001) or a well-known name (such as nfs, mountd or ' +
        'rpcbind)',
      values: async () => (await import('../../../distributed/rpc/rpcbind/program-names.ts')).programNames(),
    },
    {
      name: 'VERS',
      summary: 'version of the program (default: the newest version that the server supports)',
      optional: true,
    },
  ],
  options: {
    ...SERVER,
    count: {
      type: 'integer',
      short: 'c',
      value: 'N',
      min: 1,
      max: 1_000_000,
      summary: 'number of calls to make',
      fallback: '4',
    },
    interval: {
      type: 'duration',
      short: 'i',
      value: 'TIME',
      min: 0,
      max: TIMER_MS_MAX,
      summary: 'time between calls',
      fallback: '1s',
    },
  },
  examples: [
    {
      command: 'rpc ping 10.77.1.1 nfs 3 --node n1',
      text: 'Ping an NFS version 3 server four times over TCP',
    },
    {
      command: 'rpc ping 10.77.1.1 rpcbind --node n1 -t udp -c 1',
      text: 'Check over UDP whether a host runs rpcbind',
    },
  ],
  load: async () => (await import('./rpc-ping.ts')).rpcPing,
}

const call: CommandSpec = {
  name: 'rpc call',
  summary: 'call a remote procedure with JSON arguments',
  description:
    'With --interface, you write the arguments as JSON, and the result is printed as JSON. If the ' +
    'procedure has several arguments, pass them as an array. XDR types map to JSON as follows:\n\n' +
    '- A struct is an object with the field names from the interface file.\n' +
    '- A hyper (a 64-bit integer) is a string of digits.\n' +
    '- An enum is the name of one of its members.\n' +
    '- An optional value is either the value or null.\n' +
    '- A linked list is an array.\n' +
    '- A union is an object that contains the discriminant and the field of the selected arm.\n' +
    '- An opaque (a byte array) is a string such as "hex:00ff", "base64:..." or "text:...". Results ' +
    'use hex for up to 64 bytes, and base64 for longer values.\n\n' +
    'Without --interface, PROG, VERS and PROC must be numbers. The arguments and the result are then ' +
    'raw XDR bytes, written as a string such as "hex:00ff".',
  arguments: [
    HOST,
    {
      name: 'PROG[:VERS]',
      summary:
        'number or name of the program, with an optional version (default: the newest version in the ' +
        'interface file)',
      values: async () => (await import('../../../distributed/rpc/rpcbind/program-names.ts')).programNames(),
    },
    {
      name: 'PROC',
      summary: "number or name of the procedure; you can leave out the name's prefix, as in ADD for CALC_ADD",
    },
    { name: 'JSON', summary: 'arguments of the call, or - to read them from stdin', optional: true },
  ],
  options: {
    ...SERVER,
    interface: {
      type: 'string',
      short: 'I',
      value: 'F.x',
      summary: 'RPC interface file (.x) that describes the program',
    },
    with: {
      type: 'string',
      repeat: true,
      value: 'FILE',
      summary: 'additional file of definitions to read before the interface file',
    },
  },
  examples: [
    {
      command: "rpc call 10.77.1.1 CALC_PROG ADD '[1,2]' -I calc.x --node n1",
      text: 'Add two numbers on a remote calculator service',
    },
    { command: 'rpc call 10.77.1.1 100000:4 6 -k', text: 'Ask rpcbind for its time (procedure 6, GETTIME)' },
  ],
  load: async () => (await import('./rpc-call.ts')).rpcCall,
}

export const RPC_COMMANDS: readonly CommandSpec[] = [info, ping, call]
