/** `putnext node boot`: runs the node of a directory, and first makes it if the directory has none. */
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'
import { Arguments } from '../../../tools/cli/arguments.ts'
import type { CommandRun, Invocation } from '../../../tools/cli/command.ts'
import { nodeRun } from '../../../tools/cli/node/node-run.ts'
import { NODE_FILE } from '../boot-files.ts'

export const nodeBoot: CommandRun = async invocation => {
  await invocation.out.beginDaemon()
  const directory = resolve(invocation.args.string('directory') ?? defaultDirectory(invocation))
  const file = join(directory, NODE_FILE)
  const features = await invocation.host.features()
  if (existsSync(file)) invocation.out.note(`booting from ${file}; to join anew, remove ${directory}`)
  else {
    await (await import('./first-boot.ts')).enrolMachine(features, invocation, directory)
    invocation.out.note(`wrote ${file}`)
  }
  return (
    (await nodeRun({ ...invocation, args: new Arguments(new Map([['FILE', file]]), new Map(), []) })) ??
    undefined
  )
}

const defaultDirectory = ({ host }: Invocation): string =>
  process.geteuid?.() === 0
    ? '/var/lib/putnext'
    : join(host.env['XDG_STATE_HOME'] || join(homedir(), '.local/state'), 'putnext')
