/** Reads and changes the users and groups of the store that a command names. */

import { HostRandom } from '../../../stack/base/host-random.ts'
import { StoreRefusal } from '../protocol/refusal.ts'
import type { AuthChange, PeopleRecords } from '../protocol/store-types.ts'
import { authCommand } from '../users/commands.ts'
import type { StoreApi } from './client.ts'

/** @throws StoreRefusal */
export async function readAuthRecords(api: StoreApi): Promise<PeopleRecords> {
  const { refusal, records } = await api.people!(-1n)
  if (refusal !== '') throw new StoreRefusal(refusal, false)
  return records!
}

/** @throws StoreRefusal */
export async function changePeople(api: StoreApi, change: AuthChange): Promise<void> {
  const refusal = await api.changePeople!(authCommand(new HostRandom(), change))
  if (refusal !== '') throw new StoreRefusal(refusal)
}
