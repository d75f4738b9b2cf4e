/** Waits for the state machines of a node in another process. */
import { setTimeout as delay } from 'node:timers/promises'
import type { ControlClient } from '../../node/control/client.ts'
import type { ProductStatus } from '../shared/product-types.ts'

/** Longest wait for the group of a state machine, and the pause between two polls, in ms. Calls wait by themselves. */
const READY_MS = 5_000
const POLL_MS = 25

/** Resolves when the node's members of these machines see groups that accept calls, or after 5 s. */
export async function untilGroupsReady(control: ControlClient, names: readonly string[]): Promise<void> {
  for (const end = performance.now() + READY_MS; performance.now() < end; await delay(POLL_MS)) {
    const { stateMachines = {} }: ProductStatus = await control.status()
    const listed = names.flatMap(name => stateMachines[name] ?? [])
    if (listed.every(({ hasLeader, runningVersion }) => hasLeader && runningVersion > 0)) return
  }
}
