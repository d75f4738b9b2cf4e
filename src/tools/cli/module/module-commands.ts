/** Declarations of the commands for user modules; see {@link CommandSpec}. */
import type { CommandSpec } from '../command.ts'

const moduleNew: CommandSpec = {
  name: 'module new',
  groupSummary: 'Protocol modules of your own.',
  summary: 'write a protocol module that works, with its test, as a package',
  description: 'Plain JavaScript with types in its comments: no build step, no dependency but putnext.',
  arguments: [
    { name: 'NAME', summary: 'lower-case letters, digits and dashes' },
    { name: 'DIR', summary: 'directory to write to; made if it is missing', optional: true },
  ],
  options: { force: { type: 'flag', summary: 'overwrite existing files' } },
  examples: [{ command: 'module new hop', text: 'hop/hop.mjs, its test and a README' }],
  load: async () => (await import('./module-new.ts')).moduleNew,
}

const moduleCheck: CommandSpec = {
  name: 'module check',
  summary: 'run the compliance suite of modules on a file',
  description:
    'Every module that FILE exports must keep the rules of put and service procedures, flow control, control messages and memory. ' +
    'FILE may export "compliance", the options of the suite: open, options to open the module with; bad, a list of options that it must refuse; ' +
    'transparent, false if it changes, joins or drops ordinary messages; patience, microseconds that it holds them back at the most; ' +
    'message, a function that makes a message it passes on. Exit code 3 if a rule is broken. ' +
    'FILE is imported twice, first in a thread: if that needs more processor time than --timeout (3 s at least), or waits six times as long, the exit code is 78.',
  arguments: [{ name: 'FILE', summary: 'an ES module that exports a ModuleInfo, or an installed package' }],
  options: {
    options: {
      type: 'string',
      value: 'JSON',
      summary: 'options to open the module with',
      fallback: 'what FILE exports',
    },
    timeout: {
      type: 'duration',
      value: 'TIME',
      min: 100,
      max: 86_400_000,
      summary: 'a rule that takes longer is broken: the module loops',
      fallback: '10s',
    },
  },
  examples: [{ command: 'module check hop/hop.mjs', text: 'before you push it' }],
  load: async () => (await import('./module-check.ts')).moduleCheck,
}

const KEY = {
  type: 'string',
  short: 'k',
  value: 'FILE',
  summary: 'the secret key; its public key lies beside it, and ends in .pub',
  fallback: '~/.minisign/minisign.key',
} as const

/** Options of the commands that check code and sign it. */
export const SIGNING_OPTIONS = { key: KEY, ...moduleCheck.options }

const moduleKeygen: CommandSpec = {
  name: 'module keygen',
  summary: 'make a key that signs modules, in the format of minisign',
  description:
    'Asks for a password; without a terminal it is the first line of stdin. Opening a key with a password needs 1 GiB of memory, as in minisign.',
  options: {
    key: KEY,
    'no-password': { type: 'flag', summary: 'store the secret key without a password' },
    force: { type: 'flag', summary: 'replace an existing key' },
  },
  examples: [
    { command: 'module keygen', text: 'your own key' },
    { command: 'module keygen --key release.key --no-password', text: 'one for a build machine' },
  ],
  load: async () => (await import('../../distributed/cli/module/module-keys.ts')).moduleKeygen,
}

const moduleSign: CommandSpec = {
  name: 'module sign',
  summary: 'check a module, and sign it with its name, its version and the result',
  description:
    'Runs "module check" first; with a broken rule nothing is signed, and the exit code is 3. A service is only imported, and a program is not run. ' +
    'Writes FILE.minisig, and FILE.sums.sig for "signify -C". The files that FILE imports are signed with it: FILE.sha256 lists them.',
  arguments: [{ name: 'FILE', summary: 'a module, a service, a step of MapReduce or the program of a job' }],
  options: {
    key: KEY,
    name: {
      type: 'string',
      value: 'NAME',
      summary: 'the name under which nodes remember its version',
      fallback: 'from package.json and FILE',
    },
    version: { type: 'string', value: 'VERSION', summary: 'as 3 or 1.2.0', fallback: 'that of package.json' },
    with: {
      type: 'string',
      value: 'PATH',
      repeat: true,
      summary: 'also a file or folder that FILE needs only later',
    },
    legacy: {
      type: 'flag',
      summary: 'sign the bytes and not their hash, so that "signify -V" accepts FILE.minisig',
    },
    'no-check': { type: 'flag', summary: 'neither import nor check FILE; the signature says so' },
    ...moduleCheck.options,
  },
  examples: [
    { command: 'module sign hop/hop.mjs', text: 'with your own key' },
    { command: 'module sign count.sh --with words.txt --version 2', text: 'the program of a job' },
  ],
  load: async () => (await import('../../distributed/cli/module/module-sign.ts')).moduleSign,
}

const moduleVerify: CommandSpec = {
  name: 'module verify',
  summary: 'verify the signature of a file as a node does, without running it',
  description: 'Reads FILE.minisig, or else FILE.sig of signify. Exit code 77 if the signature is refused.',
  arguments: [{ name: 'FILE', summary: 'a signed file, or an installed package' }],
  options: {
    trusted: {
      type: 'string',
      short: 't',
      value: 'KEY',
      repeat: true,
      summary: 'a public key, or its file',
      fallback: '~/.minisign/minisign.pub',
    },
  },
  examples: [{ command: 'module verify hop/hop.mjs --trusted release.pub', text: 'before you install it' }],
  load: async () => (await import('../../distributed/cli/module/module-sign.ts')).moduleVerify,
}

export const MODULE_COMMANDS: readonly CommandSpec[] = [
  moduleNew,
  moduleCheck,
  moduleKeygen,
  moduleSign,
  moduleVerify,
]
