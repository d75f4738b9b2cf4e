/** Declares `putnext upgrade pack`; see {@link CommandSpec}. */
import type { CommandSpec } from '../../../cli/command.ts'
import { SIGNING_OPTIONS } from '../module/signing-commands.ts'

export const UPGRADE_PACK: CommandSpec = {
  name: 'upgrade pack',
  groupSummary: 'Rolling upgrades from signed packages.',
  summary: 'pack and sign a service, a module or Putnext itself',
  description:
    'Writes NAME-VERSION.tgz and its .minisig, with the code of PATH and of its dependencies. The package is first loaded as a node loads it, ' +
    'and a module must pass "module check": with a broken rule nothing is written, and the exit code is 3.',
  arguments: [
    {
      name: 'PATH',
      summary: 'a folder with a package.json, one file with its imports, or "putnext" for the one that runs',
    },
  ],
  options: {
    ...SIGNING_OPTIONS,
    name: {
      type: 'string',
      value: 'NAME',
      summary: 'the name in "package:NAME"',
      fallback: "that of package.json, or the file's",
    },
    version: { type: 'string', value: 'VERSION', summary: 'as 3 or 1.2.0', fallback: 'that of package.json' },
    output: {
      type: 'string',
      short: 'o',
      value: 'FILE',
      summary: 'the archive',
      fallback: 'NAME-VERSION.tgz',
    },
    'no-check': { type: 'flag', summary: 'run nothing of PATH; a single file is packed without its imports' },
  },
  examples: [
    { command: 'upgrade pack greeter.mjs --version 2 --key release.key', text: 'a service' },
    { command: 'upgrade pack hop', text: 'a module, with your own key' },
    { command: 'upgrade pack putnext', text: 'this Putnext' },
  ],
  load: async () => (await import('./pack.ts')).upgradePack,
}
