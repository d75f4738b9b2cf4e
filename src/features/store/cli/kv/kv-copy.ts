/** `putnext kv save` and `kv load`: back up a store to a folder and restore it. The backup is itself a store. */

import { counted } from '../../../../stack/base/text/quantities.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { storeApi } from '../../../shared/cli/remote/node-store.ts'
import { makeBackup, openBackup, openMemberDirectory } from '../../backup/backup.ts'
import { copyStore, loadBackup, sourceOf } from '../../backup/copy.ts'
import { storeIds } from './kv-id.ts'

export const kvSave: CommandRun = async invocation => {
  const { args, out } = invocation
  const folder = args.required('FOLDER')
  if (args.flag('survivor') && (args.string('node') ?? args.number('port')) !== undefined)
    throw new UsageError('--survivor reads a directory', 'leave out --node and --port')
  if (args.string('machine') !== undefined) return (await import('./kv-machine.ts')).machineSave(invocation)
  const { keys } = await makeBackup(folder, async copy => {
    const source = args.flag('survivor')
      ? await openMemberDirectory(args.required('NODE'), text => out.warn(text))
      : await sourceOf(storeApi(invocation), out)
    return { stores: source.stores, ...(await copyStore(source, copy, out, invocation.signal)) }
  })
  out.report({ folder, keys }, `${counted(keys, 'key')} saved in ${folder}`)
}

export const kvLoad: CommandRun = async invocation => {
  const { args, out } = invocation
  if (args.string('machine') !== undefined) return (await import('./kv-machine.ts')).machineLoad(invocation)
  const folder = args.required('FOLDER')
  const named = args.string('succeeds')
  const succeeds = named === 'none' ? named : storeIds(named)
  const backup = await openBackup(folder)
  try {
    const { signal } = invocation
    const { keys, revision } = await loadBackup(
      backup,
      storeApi(invocation),
      { replaces: args.flag('replace'), succeeds, leaseTtlMs: args.number('lease-ttl') },
      out,
      signal,
    )
    out.report({ folder, keys, revision: Number(revision) }, `${counted(keys, 'key')} loaded from ${folder}`)
  } finally {
    await backup.close()
  }
}
