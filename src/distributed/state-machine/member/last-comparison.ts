/**
 * Before a clean stop, a member has the group compare its state once more, so that it may save that state. Its next
 * start then replays no command, and may have other code or another Node.js.
 */
import { delay, pause } from '../../../stack/base/delay.ts'
import { after, milliseconds } from '../../../stack/base/time.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import { MachineV1Client } from '../machine-types.ts'
import type { MachineLeader } from './leader.ts'
import type { Peers } from './peers.ts'
import type { MachineSupervisor } from './service.ts'

/** Longest wait for the comparison, in election timeouts. It leaves time to elect a leader. */
const WAIT_TIMEOUTS = 4
const POLL_MS = 1
/** Pause before a leader is asked again, in ms. */
const RETRY_MS = 20

export interface StoppingMember {
  readonly runtime: Runtime
  readonly supervisor: MachineSupervisor
  readonly peers: Peers
  readonly electionMs: number
  /** Null unless this member leads. */
  leader(): MachineLeader | null
}

/** @returns null if there is nothing to wait for. The promise also resolves if no majority has agreed in time */
export function lastComparison(member: StoppingMember): Promise<void> | null {
  const { supervisor } = member
  const { state } = supervisor
  if (state === null || isSettled(supervisor)) return null
  // The others may go on with commands, so that no later state is agreed before this member is gone.
  if (!state.isLeading) void state.saveChanges()
  const controller = new AbortController()
  return Promise.race([compare(member, controller.signal), awaitTimeout(member, controller.signal)]).then(
    () => controller.abort(),
  )
}

/** A comparison must wait for a paused entry, and for the backlog of a leader. So the wait repeats while they run. */
async function awaitTimeout(
  { runtime, supervisor, electionMs }: StoppingMember,
  signal: AbortSignal,
): Promise<void> {
  const { state, log } = supervisor.replica!
  const last = state.isLeading ? log.lastIndex : state.applied.index + (state.plain.isPaused ? 1 : 0)
  while (!signal.aborted) {
    const isBehind = state.applied.index < last
    const { commandCount } = state.plain.applier
    await pause(runtime, WAIT_TIMEOUTS * electionMs, signal)
    if (!isBehind || state.plain.applier.commandCount === commandCount) return
  }
}

/** Whether a comparison would change nothing. */
function isSettled({ state, replica }: MachineSupervisor): boolean {
  if (state === null || replica === null || state.distrust !== null) return true
  const { applier } = state.plain
  if (applier.fault !== null || applier.unsaveable !== null) return true
  const isCurrent = replica.leader === null || state.applied.index === replica.log.lastIndex
  return isCurrent && (applier.isAgreed || !state.hasChanges)
}

async function compare(member: StoppingMember, signal: AbortSignal): Promise<void> {
  const { runtime, supervisor, electionMs } = member
  const isDone = (): boolean => signal.aborted || isSettled(supervisor)
  while (!isDone()) {
    const index = await requestComparison(member)
    // A leader takes no more calls, so it goes on until its present state is agreed.
    const hasReply = index > 0 && supervisor.state?.isLeading === false
    const until = after(runtime.clock.now(), milliseconds(hasReply ? electionMs : RETRY_MS))
    while (!isDone() && runtime.clock.now() < until) {
      if (hasReply && supervisor.state!.applied.index >= index) return
      await delay(runtime, POLL_MS)
    }
  }
}

/** @returns the entry that ends the comparison; 0 if there was none */
async function requestComparison({ supervisor, peers, leader }: StoppingMember): Promise<number> {
  const { id, leader: endpoint, state } = supervisor.replica!
  if (endpoint === null || endpoint.id === id) return (await leader()?.compareForStop(id)) ?? 0
  return peers
    .call(endpoint, rpc => new MachineV1Client(rpc).stopping({ cluster: state.cluster, member: id }))
    .catch(() => 0)
}
