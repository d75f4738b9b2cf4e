/** Declares `putnext upgrade pack`; see {@link CommandSpec}. */
import type { CommandSpec } from '../../../../tools/cli/command.ts'
import { SIGNING_OPTIONS } from '../../../trust/cli/module/signing-commands.ts'

export const UPGRADE_PACK: CommandSpec = {
  name: 'upgrade pack',
  groupSummary: 'Roll out signed packages to a fleet, and roll them back.',
  summary: 'pack and sign a service, a module or Putnext itself',
  description:
    'Writes the archive NAME-VERSION.tgz and its signature, NAME-VERSION.tgz.minisig. The archive ' +
    'contains the code at PATH and its dependencies.\n\n' +
    'The command first tests that a node could load the package. A module must also pass "module ' +
    'check". If that check fails, nothing is written and the exit code is 3.',
  arguments: [
    {
      name: 'PATH',
      summary:
        'a directory that contains a package.json, or a single file, which is packed with its imports. ' +
        'To pack this installation of Putnext, give the word "putnext"',
    },
  ],
  options: {
    ...SIGNING_OPTIONS,
    name: {
      type: 'string',
      value: 'NAME',
      summary: 'name of the package, which nodes refer to as "package:NAME"',
      fallback: "the name in package.json. For a single file, the default is the file's name",
    },
    version: {
      type: 'string',
      value: 'VERSION',
      summary: 'version number, such as 3 or 1.2.0',
      fallback: 'the version in package.json',
    },
    output: {
      type: 'string',
      short: 'o',
      value: 'FILE',
      summary: 'path of the archive to write',
      fallback: 'NAME-VERSION.tgz',
    },
    'no-check': {
      type: 'flag',
      summary: 'do not run any code from PATH; a single file is then packed without its imports',
    },
  },
  examples: [
    {
      command: 'upgrade pack greeter.mjs --version 2 --key release.key',
      text: 'Pack a service as version 2, and sign it with release.key',
    },
    { command: 'upgrade pack hop', text: 'Pack a module, and sign it with your personal key' },
    { command: 'upgrade pack putnext', text: 'Pack this installation of Putnext' },
  ],
  load: async () => (await import('./pack.ts')).upgradePack,
}
