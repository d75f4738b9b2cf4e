/** Notices the client that tells a real server to stop syncing, since a power-off cannot take that server's data. */
import type { Socket } from 'node:net'
import type { ProgramIncarnation } from '../incarnation.ts'
import type { ServerDescription } from './description.ts'

/** Characters that are kept of earlier input, for a request that arrives in chunks. */
const OVERLAP = 128

export function watchSyncing(
  incarnation: ProgramIncarnation,
  socket: Socket,
  { stopsSyncing }: ServerDescription,
): void {
  if (stopsSyncing === undefined) return
  let before = ''
  socket.on('data', (bytes: Buffer) => {
    const text = before + bytes.toString('latin1')
    before = text.slice(-OVERLAP)
    if (text.search(stopsSyncing) >= 0)
      incarnation.owner.disks?.noteUntracked(
        incarnation.name,
        'a client has told the server to acknowledge writes before it syncs them. Leave that setting as it is',
      )
  })
}
