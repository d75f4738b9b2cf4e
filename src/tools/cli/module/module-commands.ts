/** Declarations of the commands for user modules; see {@link CommandSpec}. */
import { KINDS } from '../../../stack/checks/kinds.ts'
import type { CommandSpec } from '../command.ts'

const moduleNew: CommandSpec = {
  name: 'module new',
  groupSummary: 'Create, check and sign your own protocol modules.',
  knownAs: 'init new create',
  summary: 'create a package with a working protocol module, its test and a lab',
  description:
    'With --kind, the command writes a module of that kind and a Vitest test. The module is a single ' +
    'file that nodes load without a build step.\n\n' +
    "Without --kind, the command writes a plain module, which uses Putnext's low-level STREAMS " +
    'interface. By default, the module is in JavaScript and has a test for "node --test". That ' +
    'package depends only on putnext. With --language ts, the module is in TypeScript and has a ' +
    'Vitest test. It shows how to use a queue, flow control and a timer. --kind plain writes the ' +
    'same two modules, and defaults to TypeScript as the other kinds do.\n\n' +
    'Each kind except state-machine also gets lab.yaml, a small lab with traffic through the module. ' +
    '"putnext view" opens it, and restarts it each time you save the module.',
  arguments: [
    { name: 'NAME', summary: 'name of the module, in lower-case letters, digits and dashes' },
    { name: 'DIR', summary: 'directory to write the package to; it is created if necessary', optional: true },
  ],
  options: {
    kind: {
      type: 'string',
      value: 'KIND',
      choices: [
        ...Object.entries(KINDS).flatMap(([name, { hasTemplate }]) => (hasTemplate ? name : [])),
        'state-machine',
      ],
      summary: 'kind of module to create',
      fallback: 'a plain STREAMS module',
    },
    language: {
      type: 'string',
      value: 'LANGUAGE',
      choices: ['ts', 'js'],
      summary: 'language of the module',
      fallback: 'ts if you give --kind, and js if you do not',
    },
    force: {
      type: 'flag',
      summary: 'overwrite existing files, except a lab.yaml or traffic.mjs that you wrote or edited',
    },
  },
  examples: [
    { command: 'module new hop --kind packet', text: 'Create hop/hop.ts, a module that modifies packets' },
    {
      command: 'module new hop',
      text: 'Create hop/hop.mjs, a module that uses the low-level STREAMS interface, with a test and a README',
    },
    {
      command: 'module new pace --language ts',
      text: 'Create pace/pace.ts, a plain module in TypeScript that queues messages and uses a timer',
    },
    {
      command: 'module new mine --kind transport',
      text: 'Create mine/mine.ts, a reliable transport protocol',
    },
  ],
  load: async () => (await import('./module-new.ts')).moduleNew,
}

/** The options of every command that runs the compliance tests. */
export const RULE_OPTIONS: NonNullable<CommandSpec['options']> = {
  options: {
    type: 'string',
    value: 'JSON',
    summary: 'options to pass to the module during "module check", as JSON',
    fallback: 'the value of compliance.open, if the module\'s file exports an object named "compliance"',
  },
  address: {
    type: 'string',
    value: 'ADDRESS',
    repeat: true,
    summary: 'also test the module with packets from and to this address',
  },
  port: {
    type: 'string',
    value: 'PORT',
    repeat: true,
    summary: 'also test the module with packets from and to this port',
  },
  timeout: {
    type: 'duration',
    value: 'TIME',
    min: 100,
    max: 86_400_000,
    summary:
      'maximum time for each test of "module check". A test that takes longer fails, because the ' +
      'module is assumed to be in an endless loop',
    fallback:
      '10s. For modules of the kinds connection, protocol, transport and congestion, and for state machines, the default is 60s',
  },
}

const moduleCheck: CommandSpec = {
  name: 'module check',
  summary: 'run the compliance tests on the modules in a file',
  description:
    'Tests every module that FILE exports. The exit code is 3 if a module breaks one of these ' +
    'rules:\n\n' +
    '- A module must have no hook that Putnext never calls, such as a misspelt one.\n' +
    '- Every module must follow the STREAMS rules for put and service procedures, flow control, ' +
    'control messages and memory.\n' +
    '- Packets that a module passes on must have correct lengths and checksums.\n' +
    '- A transport must deliver the same data as TCP, even on links that lose, reorder and ' +
    'duplicate packets.\n' +
    '- A tunnel must carry all packets between two nodes, and drop short and foreign ones.\n' +
    '- A protocol must survive a reload, arbitrary input, ICMP errors and lack of memory.\n' +
    '- Code on a link must never make a damaged packet valid, must cope with link-local addresses ' +
    'and a wait for ARP, and must work again after an outage.\n' +
    '- A congestion control algorithm must not stall a transfer. It also must not fail, which ' +
    'would make TCP fall back to CUBIC.\n' +
    '- A queue must either send or drop each packet, exactly once.\n' +
    '- A state machine must be deterministic, and its group must stay linearizable through random ' +
    'faults. Export an object named "calls" from FILE to say how to draw the arguments.\n\n' +
    'If rules are broken, the command prints each reason once, and counts the rules that it breaks. ' +
    "Mistakes that it can locate in the module's code come first, with their file and line. With " +
    '--json, the result lists every rule. A rule that cannot be exercised is shown as skipped.\n\n' +
    'To configure the tests, export an object named "compliance" from FILE. It can have these ' +
    'keys:\n\n' +
    '- open: the options to open the module with.\n' +
    '- bad: a list of invalid options that the module must reject.\n' +
    '- transparent: set this to false if the module changes, merges or drops ordinary messages.\n' +
    '- patience: the longest time for which the module delays a message, in microseconds.\n' +
    '- ends: for a tunnel or protocol, two objects with further options, one for each node.\n' +
    '- foreign: for a tunnel, a list of options that put the sender into another network.\n' +
    '- addresses, ports: lists of the addresses and ports that the module acts on.\n' +
    '- message: a function that creates a test message. Provide it if the module passes on only ' +
    'messages of a certain format.\n' +
    '- peer: for a connection module, whether the other end also runs the module. Give true, ' +
    'false, or the options for the other end.\n\n' +
    'FILE is imported twice. The first import runs in a worker thread, to detect a file that ' +
    'hangs. That import has two time limits. The limit on its CPU time is the value of --timeout, ' +
    'or 3 seconds if --timeout is shorter. The limit on its elapsed time is six times the limit on ' +
    'its CPU time. If the import exceeds either limit, the exit code is 78.',
  arguments: [
    {
      name: 'FILE',
      summary:
        'JavaScript or TypeScript file that exports a protocol module (a ModuleInfo object), or the name ' +
        'of an installed package',
    },
  ],
  options: {
    ...RULE_OPTIONS,
    seed: {
      type: 'string',
      value: 'N',
      summary: 'for a state machine, run only this seed, to repeat a failure',
    },
    seeds: {
      type: 'string',
      value: 'N[-M],...',
      summary: 'for a state machine, the seeds to run, such as 1-500',
      fallback: 'the environment variable PUTNEXT_SEED, or 1-10',
    },
  },
  examples: [
    { command: 'module check hop/hop.mjs', text: 'Check a module before you push it onto a link' },
    { command: 'module check tickets.ts --seeds 1-500', text: 'Test a state machine with 500 seeds' },
  ],
  load: async () => (await import('./module-check.ts')).moduleCheck,
}

export const MODULE_COMMANDS: readonly CommandSpec[] = [moduleNew, moduleCheck]
