/** `putnext kv init`: initializes a store on a dedicated disk. */
import { statSync } from 'node:fs'
import { allowBootstrap } from '../../../../distributed/store/replication/bootstrap.ts'
import { STORE_WORDING } from '../../../../distributed/store/server/wording.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { HostMachine } from '../../../../stack/machine/host.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'

export const kvInit: CommandRun = async ({ args, out }) => {
  const directory = args.required('DIRECTORY')
  const found = statSync(directory, { throwIfNoEntry: false })
  if (found?.isDirectory() !== true)
    throw new StackError('ERR_NOT_FOUND', `there is no folder ${directory}`, {
      hint: 'mount the disk there first; a node makes a directory that does not exist by itself',
    })
  await allowBootstrap(new HostMachine().beginLife().disk, directory, STORE_WORDING)
  if (found.dev === statSync(`${directory}/..`).dev)
    out.warn(
      `${directory} is on the same file system as the folder above it. If a disk belongs there, remove ${directory}/lock, mount the disk, and run this again`,
    )
  out.report({ directory }, `a new store may begin in ${directory}`)
}
