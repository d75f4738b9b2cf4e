/** A node's life lasts from a start to the next end. It passes in a process of its own, or in a shared one. */
import type { JournalSummary, LifecycleState, ProcessRecord, SharedLifeRecord } from './journal.ts'
import { isAlive, isPaused } from './marks.ts'

export interface NodeLife {
  /** Differs from that of every other life in the lab. */
  readonly id: string
  readonly process: ProcessRecord
  /** Null in a process of its own. */
  readonly shared: SharedLifeRecord | null
}

/** The latest life of a stack or switch, which may have ended. Null if none is on record. */
export function lifeOf({ processes, sharedLives }: JournalSummary, node: string): NodeLife | null {
  const shared = sharedLives.get(node)
  if (shared !== undefined) return { id: shared.id, process: shared.process, shared }
  const process = processes.get(node)
  return process === undefined ? null : lifeOfProcess(process)
}

export const lifeOfProcess = (process: ProcessRecord): NodeLife => ({
  id: `${process.pid} ${process.startTime}`,
  process,
  shared: null,
})

export function stateOfLife(life: NodeLife | null): LifecycleState {
  if (life === null || life.shared?.state === 'ended' || !isAlive(life.process)) return 'ended'
  return life.shared?.state === 'paused' || isPaused(life.process) ? 'paused' : 'running'
}

export const lifeState = (summary: JournalSummary, node: string): LifecycleState =>
  stateOfLife(lifeOf(summary, node))
