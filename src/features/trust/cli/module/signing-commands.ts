/** Declarations of the commands that sign user modules; see {@link CommandSpec}. */
import type { CommandSpec } from '../../../../tools/cli/command.ts'
import { RULE_OPTIONS } from '../../../../tools/cli/module/module-commands.ts'

const KEY = {
  type: 'string',
  short: 'k',
  value: 'FILE',
  summary: 'secret key file; the public key is in the same directory, with the extension .pub',
  fallback: '~/.minisign/minisign.key',
} as const

/** Options of the commands that check code and sign it. */
export const SIGNING_OPTIONS = { key: KEY, ...RULE_OPTIONS }

const moduleKeygen: CommandSpec = {
  name: 'module keygen',
  summary: 'generate a key pair for signing modules, in minisign format',
  description:
    'Prompts for a password that protects the secret key. If there is no terminal, the password is ' +
    'read from the first line of stdin. As in minisign, unlocking a password-protected key needs 1 ' +
    'GiB of memory.',
  options: {
    key: KEY,
    'no-password': { type: 'flag', summary: 'store the secret key without a password' },
    force: { type: 'flag', summary: 'overwrite an existing key' },
  },
  examples: [
    { command: 'module keygen', text: 'Generate your personal signing key' },
    {
      command: 'module keygen --key release.key --no-password',
      text: 'Generate a key without a password for a build machine',
    },
  ],
  load: async () => (await import('./module-keys.ts')).moduleKeygen,
}

const moduleSign: CommandSpec = {
  name: 'module sign',
  summary: 'check a module and sign it',
  description:
    'Runs "module check", and then signs the module together with its name, its version and the ' +
    'result of the check. If the check fails, nothing is signed and the exit code is 3. For a ' +
    "service, the only check is that it can be imported. A job's program is signed without being " +
    'run.\n\n' +
    'The command writes the signature to FILE.minisig. The signature also covers the files that FILE ' +
    'imports, which are listed in FILE.sha256. To verify the files with "signify -C", use ' +
    'FILE.sums.sig.',
  arguments: [
    { name: 'FILE', summary: "file to sign: a module, a service, a MapReduce step or a job's program" },
  ],
  options: {
    key: KEY,
    name: {
      type: 'string',
      value: 'NAME',
      summary: 'name under which nodes track the versions of this file',
      fallback: 'derived from package.json and FILE',
    },
    version: {
      type: 'string',
      value: 'VERSION',
      summary: 'version number, such as 3 or 1.2.0',
      fallback: 'the version in package.json',
    },
    with: {
      type: 'string',
      value: 'PATH',
      repeat: true,
      summary:
        'also sign this file or directory. Use this for anything that FILE needs at run time but does ' +
        'not import at startup',
    },
    legacy: {
      type: 'flag',
      summary: 'sign the file\'s contents instead of their hash, so that "signify -V" accepts FILE.minisig',
    },
    'no-check': {
      type: 'flag',
      summary: 'sign FILE without importing or checking it; the signature records that the check was skipped',
    },
    ...RULE_OPTIONS,
  },
  examples: [
    { command: 'module sign hop/hop.mjs', text: 'Sign a module with your personal key' },
    {
      command: 'module sign count.sh --with words.txt --version 2',
      text: "Sign a job's program together with a data file",
    },
  ],
  load: async () => (await import('./module-sign.ts')).moduleSign,
}

const moduleVerify: CommandSpec = {
  name: 'module verify',
  summary: "verify a file's signature as a node would, without running the file",
  description:
    "Reads the signature from FILE.minisig or, if that file does not exist, from signify's FILE.sig. " +
    'The exit code is 77 if the signature is rejected.',
  arguments: [{ name: 'FILE', summary: 'a signed file, or an installed package' }],
  options: {
    trusted: {
      type: 'string',
      short: 't',
      value: 'KEY',
      repeat: true,
      summary: 'public key to trust, or the path of a public key file',
      fallback: '~/.minisign/minisign.pub',
    },
  },
  examples: [
    {
      command: 'module verify hop/hop.mjs --trusted release.pub',
      text: 'Verify a module before you install it',
    },
  ],
  load: async () => (await import('./module-sign.ts')).moduleVerify,
}

export const SIGNING_COMMANDS: readonly CommandSpec[] = [moduleKeygen, moduleSign, moduleVerify]
