/** A node that does tasks of MapReduce jobs for its cluster. */

import { mkdirSync, mkdtempSync, readdirSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ClusterServiceContext } from '../../../../distributed/serving/cluster-service.ts'
import type { RunningService } from '../../../../node/services/declaration.ts'
import type { Disk, DiskLock } from '../../../../stack/machine/disk.ts'
import { HostDisk } from '../../../../stack/machine/disk.ts'
import type { Callers } from '../../../../stack/socket/caller-gate.ts'
import { member as membership } from '../member/declaration.ts'
import { HostTaskBackend } from './host/host-task-backend.ts'
import { MapReduceService } from './service.ts'

export interface MapReduceConfig {
  readonly port: number
  readonly from?: Callers | undefined
  /** Number of concurrent tasks; null for one per processor. */
  readonly tasks: number | null
  readonly directory?: string | undefined
}

const PREFIX = 'putnext-mapreduce-'

export async function startMapReduce(
  config: MapReduceConfig,
  context: ClusterServiceContext,
): Promise<RunningService> {
  const { host, disk } = context
  const { options, running } = context.find(membership)!
  const { cluster, name = context.name } = options
  const { member, store } = running
  const parent = config.directory === undefined ? tmpdir() : context.path(config.directory)
  const { own, lock } = await makeOwnFolder(disk, parent)
  const backend = new HostTaskBackend(own, config.tasks ?? undefined, context.signedCode)
  const closeBackend = async (): Promise<void> => {
    await lock?.release()
    await backend.close()
  }
  try {
    const service = await MapReduceService.start({
      host,
      member,
      store,
      cluster,
      name,
      backend,
      port: config.port,
      from: config.from,
    })
    backend.prepare()
    return {
      health: () => service.health(),
      async close() {
        await service.close()
        await closeBackend()
      },
      abandon: () => void closeBackend().catch(() => {}),
    }
  } catch (error) {
    await closeBackend()
    throw error
  }
}

/** @returns a new folder under `parent`, and its lock, which is null where no file can be locked */
export async function makeOwnFolder(
  disk: Disk,
  parent: string,
): Promise<{ own: string; lock: DiskLock | null }> {
  mkdirSync(parent, { recursive: true })
  // The folders are the host's. To a simulated disk, those of all real nodes would seem unlocked.
  if (!(disk instanceof HostDisk)) return { own: mkdtempSync(join(parent, PREFIX)), lock: null }
  await removeStaleFolders(disk, parent)
  const own = mkdtempSync(join(parent, PREFIX))
  // The file gets its name once it is held. Another node would take it for that of a dead one before.
  const lock = await disk.lock(join(own, 'lock.new')).catch(() => null)
  if (lock !== null) await disk.rename(join(own, 'lock.new'), join(own, 'lock'))
  return { own, lock }
}

/** Removes the folders that killed nodes have left: those whose lock is not held. */
async function removeStaleFolders(disk: Disk, parent: string): Promise<void> {
  for (const name of readdirSync(parent)) {
    if (!name.startsWith(PREFIX)) continue
    const folder = join(parent, name)
    try {
      // A folder without a lock file has only just been created.
      if (!readdirSync(folder).includes('lock')) continue
      const lock = await disk.lock(join(folder, 'lock'))
      await lock.release()
      await rm(folder, { recursive: true, force: true })
    } catch {
      // The folder is in use, or belongs to another user.
    }
  }
}
