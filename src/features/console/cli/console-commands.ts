/** Declarations of the commands for machines elsewhere. */

import { type CommandSpec, NODE, portOption } from '../../../tools/cli/command.ts'
import { CENTRE_OPTIONS } from '../../centre/cli/centre-options.ts'

const remoteConsole: CommandSpec = {
  name: 'console',
  knownAs: 'ssh shell',
  summary: 'open the shell, the log or a serial console of a remote node',
  description:
    "The node's configuration must enable the console service (services.console). Several users can " +
    'share one session. Press Ctrl-] to detach and leave the session running.\n\n' +
    'CONSOLE is one of these:\n\n' +
    "- shell: the node's shared shell.\n" +
    '- shell:NAME: a separate shell session with this name.\n' +
    "- log: the node's event log.\n" +
    "- plumbing: the modules on the node's links.\n" +
    "- the name of a terminal, such as a serial port, in the node's configuration.\n\n" +
    'If you give a COMMAND, or if stdin is not a terminal, you get a private shell that uses pipes ' +
    "instead of a terminal. The command then exits with the remote program's exit code. See " +
    'docs/operation/centre.md#remote-consoles.',
  arguments: [
    {
      ...NODE,
      summary:
        'node to connect to. Give ADDRESS[:PORT], the name of a node on this machine, or the name of a ' +
        "node that the centre (the fleet's controller) manages",
    },
    {
      name: 'CONSOLE',
      summary: 'console to open, or "list" to list the consoles. The default is "shell"',
      optional: true,
      values: async () => (await import('./console.ts')).BUILTIN_CONSOLES,
    },
  ],
  passThrough: 'COMMAND...',
  options: {
    watch: { type: 'flag', short: 'w', summary: 'join the session read-only' },
    follow: { type: 'flag', short: 'f', summary: 'with log: keep printing new events' },
    all: {
      type: 'flag',
      short: 'a',
      summary: 'with plumbing: show all streams (stacks of modules), not only those of links',
    },
    tty: { type: 'flag', short: 't', summary: 'allocate a terminal even with a COMMAND or piped input' },
    escape: {
      type: 'string',
      short: 'e',
      value: 'KEY',
      summary: 'key that detaches when pressed with Ctrl, or "none" to disable detaching',
      fallback: ']',
    },
    wait: {
      type: 'duration',
      value: 'TIME',
      min: 0,
      max: 86_400_000,
      summary:
        'when you pipe input to a shared terminal, detach after the terminal has printed nothing for this ' +
        'long',
      fallback: '1s',
    },
    port: portOption('port of the console service', '7022'),
    node: {
      type: 'string',
      short: 'n',
      value: 'NODE',
      summary: "connect through this node's stack",
      fallback:
        'the node that runs the centre, if that node is on this machine. Otherwise the command uses ' +
        'kernel sockets',
    },
    ...CENTRE_OPTIONS,
  },
  examples: [
    { command: 'console web1', text: 'Open the shared shell of web1' },
    { command: 'console web1 -- df -h /', text: 'Run one command on web1' },
    { command: 'console 10.0.0.7 log --follow', text: 'Follow the event log of a node' },
    { command: 'console rack1 switch --watch', text: 'Watch the serial console named switch, read-only' },
    { command: 'console web1 list', text: 'List the consoles of web1 and the users connected to them' },
  ],
  streams: true,
  runsUntilStopped: args => args.flag('follow') || args.flag('watch'),
  runsProgram: args => !['log', 'plumbing', 'list'].includes(args.optional('CONSOLE') ?? ''),
  load: async () => (await import('./console.ts')).remoteConsole,
}

const nodePower: CommandSpec = {
  name: 'node power',
  summary: "power a node's machine on or off",
  description:
    'Runs the power commands that are configured under "power" in a node\'s configuration file or in ' +
    "a lab file. If a centre (a fleet's controller) manages the node, the centre runs the power " +
    'commands from its own settings for that node. See docs/operation/centre.md#power-control.',
  arguments: [
    {
      ...NODE,
      summary: 'a node configuration file, a node of a running lab, or a node name that the centre knows',
    },
    {
      name: 'ACTION',
      summary: 'one of on, off, cycle and state',
      values: async () => (await import('../service/power/options.ts')).POWER_REQUESTS,
    },
  ],
  options: CENTRE_OPTIONS,
  examples: [
    { command: 'node power web1 cycle', text: 'Power the machine of web1 off and on again' },
    { command: 'node power n1.yaml state', text: 'Show the power state, using the commands in n1.yaml' },
  ],
  load: async () => (await import('./node-power.ts')).nodePower,
}

export const CONSOLE_COMMANDS: readonly CommandSpec[] = [nodePower, remoteConsole]
