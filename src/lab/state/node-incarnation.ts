/** A node's incarnation lasts from a start to the next end. It runs in a process of its own, or in a shared one. */
import type { JournalSummary, LifecycleState, ProcessRecord, SharedIncarnationRecord } from './journal.ts'
import { isAlive, isPaused } from './marks.ts'

export interface NodeIncarnation {
  /** Differs from that of every other incarnation in the lab. */
  readonly id: string
  readonly process: ProcessRecord
  /** Null in a process of its own. */
  readonly shared: SharedIncarnationRecord | null
}

/** The latest incarnation of a stack or switch, which may have ended. Null if none is on record. */
export function incarnationOf(
  { processes, sharedLives }: JournalSummary,
  node: string,
): NodeIncarnation | null {
  const shared = sharedLives.get(node)
  if (shared !== undefined) return { id: shared.id, process: shared.process, shared }
  const process = processes.get(node)
  return process === undefined ? null : incarnationOfProcess(process)
}

export const incarnationOfProcess = (process: ProcessRecord): NodeIncarnation => ({
  id: `${process.pid} ${process.startTime}`,
  process,
  shared: null,
})

export function stateOfIncarnation(incarnation: NodeIncarnation | null): LifecycleState {
  if (incarnation === null || incarnation.shared?.state === 'ended' || !isAlive(incarnation.process))
    return 'ended'
  return incarnation.shared?.state === 'paused' || isPaused(incarnation.process) ? 'paused' : 'running'
}

export const incarnationState = (summary: JournalSummary, node: string): LifecycleState =>
  stateOfIncarnation(incarnationOf(summary, node))
