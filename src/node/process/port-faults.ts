/** The faults of a lab that a published port imitates, and the file that passes them to the port's process. */
import { existsSync, readFileSync } from 'node:fs'
import { attempt } from '../base/attempt.ts'

/** Names the file, which has `PortFaults` by the port on the node. It exists only while some port has a fault. */
export const PORT_FAULTS_VARIABLE = 'PUTNEXT_LAB_PORT_FAULTS'

/** The faults of one direction. */
export interface PortDirection {
  /** Share of the packets that are lost, from 0 to 1. */
  readonly loss: number
  readonly delayMs: number
  readonly jitterMs: number
  /** 0 for no limit. */
  readonly bitsPerSecond: number
}

/** `in` leads from the client to the node. */
export type PortFaults = Readonly<Record<'in' | 'out', PortDirection>>

export const CLEAR_DIRECTION: PortDirection = { loss: 0, delayMs: 0, jitterMs: 0, bitsPerSecond: 0 }
const NO_FAULTS: PortFaults = { in: CLEAR_DIRECTION, out: CLEAR_DIRECTION }

/** Checks the file on each call, so that a fault is in effect once the lab has written it. */
export function readPortFaults(file: string | undefined, port: number): PortFaults {
  if (file === undefined || !existsSync(file)) return NO_FAULTS
  return attempt(() => JSON.parse(readFileSync(file, 'utf8'))[port]) ?? NO_FAULTS
}
