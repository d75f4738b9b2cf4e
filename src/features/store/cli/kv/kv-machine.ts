/** `putnext kv save` and `kv load` with `--machine`: back up a state machine to a file, and restore it. */
import { randomBytes } from 'node:crypto'
import { saveSurvivor } from '../../../../distributed/state-machine/backup/survivor.ts'
import {
  type BackupTransfer,
  loadGroup,
  saveGroup,
} from '../../../../distributed/state-machine/backup/transfer.ts'
import { MachineV1Client } from '../../../../distributed/state-machine/machine-types.ts'
import { survivorRisk } from '../../../../distributed/store/journal/survivor.ts'
import { chownToSudoUser } from '../../../../stack/host/file/write-file.ts'
import { HostDisk } from '../../../../stack/machine/disk.ts'
import type { Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { type GroupInvocation, onGroup } from '../../../cluster/cli/chosen-group.ts'
import { storeCallerOf } from '../../../shared/cli/remote/node-store.ts'

const DISK = new HostDisk(null)

function transferOf(invocation: GroupInvocation): BackupTransfer {
  const { args, out, signal, machine, target } = invocation
  return {
    machine: machine!,
    disk: DISK,
    path: args.required('FOLDER'),
    link: storeCallerOf(invocation, signal, undefined, target).linkWith(rpc => new MachineV1Client(rpc)),
    newId: () => randomBytes(8).readBigInt64BE(),
    signal,
    log: text => out.note(text),
  }
}

export async function machineSave(invocation: Invocation): Promise<void> {
  const { args, out } = invocation
  const [machine, file] = [args.string('machine')!, args.required('FOLDER')]
  if (args.flag('survivor'))
    out.warn(survivorRisk(await saveSurvivor(DISK, args.required('NODE'), machine, file)))
  else await onGroup(group => saveGroup(transferOf(group)))(invocation)
  chownToSudoUser(file)
  out.report({ machine, file }, `${machine} saved in ${file}`)
}

export async function machineLoad(invocation: Invocation): Promise<void> {
  const { args, out } = invocation
  const [machine, file] = [args.string('machine')!, args.required('FOLDER')]
  if ((args.string('succeeds') ?? args.number('lease-ttl')) !== undefined)
    throw new UsageError('--succeeds and --lease-ttl are for a store', 'leave them out with --machine')
  await onGroup(group => loadGroup(transferOf(group), args.flag('replace')))(invocation)
  out.report({ machine, file }, `${machine} loaded from ${file}`)
}
