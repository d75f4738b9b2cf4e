/** Declarations of the commands that let other programs use a node's network; see {@link CommandSpec}. */
import { type CommandSpec, NODE, portOption } from '../command.ts'

const run: CommandSpec = {
  name: 'run',
  summary: "run an unmodified Node.js program on a node's stack",
  description:
    "The program's client and server sockets use the node's stack instead of the kernel's. This " +
    'covers node:net, node:tls, node:http, node:https, node:http2, node:dgram and fetch. It also ' +
    'covers any Node.js child processes. Unix sockets that have a path still use the kernel.\n\n' +
    'A program that is not written for Node.js, such as curl, has no network, also as a child process. ' +
    'To send the traffic of such a program through the node, use "putnext exec --node" or "putnext socks". ' +
    "If the node is in a lab that uses network namespaces, such a program uses Linux's TCP and UDP, and its " +
    "packets pass through the node's stack.\n\n" +
    'In a lab, a fault of the node pauses or ends the program too. ' +
    "The command exits with the program's exit code.",
  arguments: [NODE],
  options: {
    'host-network': {
      type: 'flag',
      summary: "let programs other than Node.js use this machine's network, and so bypass the node",
    },
  },
  passThrough: 'COMMAND...',
  examples: [
    { command: 'run n1 -- node app.js', text: 'Run a web server on the address of n1' },
    { command: 'run lab/n2 -- npm test', text: 'Run a test suite on a lab node' },
  ],
  runsProgram: true,
  load: async () => (await import('./run.ts')).run,
}

const socks: CommandSpec = {
  name: 'socks',
  knownAs: 'proxy',
  summary: 'run a SOCKS5 and HTTP proxy that connects through a node',
  description:
    'Listens on 127.0.0.1 as a SOCKS5 and HTTP proxy, so that programs such as curl, wget, git, ' +
    "npm and browsers can connect through the node's stack.\n\n" +
    'If you give a program to run, the proxy picks a free port and stops when the program exits. ' +
    "The program gets the proxy's address in ALL_PROXY, http_proxy and https_proxy, and an empty " +
    'NO_PROXY.\n\n' +
    "Because ssh ignores those variables, the program's PATH also gets wrappers for ssh, scp and " +
    'sftp that use the proxy. Git and rsync use these wrappers too.\n\n' +
    'If the node is configured with DNS servers, the proxy resolves host names through the node. ' +
    "Otherwise it uses this host's resolver.",
  arguments: [NODE],
  options: {
    port: portOption(
      'port on this host for the proxy to listen on',
      '1080, or a free port if you give a program',
    ),
    from: {
      type: 'string',
      value: 'WHO',
      choices: ['anyone'],
      summary: 'admit every user of this host, instead of only you and root',
    },
  },
  passThrough: 'COMMAND...',
  examples: [
    { command: 'socks n1 -- curl http://10.77.1.1/', text: 'Run curl through the node n1' },
    {
      command: 'socks n1 -- git clone ssh://git@10.77.1.1/work.git',
      text: 'Clone a Git repository over SSH through n1',
    },
    { command: 'socks n1', text: 'Run a proxy for your browser on localhost, port 1080' },
  ],
  runsUntilStopped: args => args.rest.length === 0,
  runsProgram: args => args.rest.length > 0,
  load: async () => (await import('./socks.ts')).socks,
}

export const RUN_COMMANDS: readonly CommandSpec[] = [run, socks]
