/** Carries the data of a server that keeps it only in memory from `prepareServer` to the runs. */
import { closeSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { refuse } from '../options.ts'
import type { LockStepContext } from './lock-step.ts'

const writtenAt = (path: string): number | undefined => statSync(path, { throwIfNoEntry: false })?.mtimeMs

/** Stops a server, and makes it write its snapshot first if it needs a request for that. */
export async function stopWithSnapshot(
  { server, location, shim }: LockStepContext,
  stop: () => Promise<void>,
): Promise<void> {
  const { snapshot } = server.description
  if (snapshot === undefined) return stop()
  const path = join(location.data, snapshot.file)
  rmSync(path, { force: true })
  const fd = shim.unixConnect(location.socket)
  try {
    if (fd >= 0) writeFileSync(fd, snapshot.request)
    await stop()
  } finally {
    if (fd >= 0) closeSync(fd)
  }
  if (writtenAt(path) === undefined)
    refuse(
      `prepareServer: the server did not write ${snapshot.file}. Let it save its data by its settings (appendonly or save for Redis), or let a user in its settings shut it down`,
    )
}

/** Before a restart, removes a snapshot that only the preparation has written. A copy keeps the file's time. */
export function removeSnapshot({ server, location }: LockStepContext): void {
  const { snapshot, data } = server.description
  if (!snapshot?.isForgotten || data === undefined) return
  const path = join(location.data, snapshot.file)
  if (writtenAt(path) === writtenAt(join(data, snapshot.file))) rmSync(path, { force: true })
}
