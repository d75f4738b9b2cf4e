/** The machine and the Slurm job in which a lab was started. Several of either may share one state directory. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { attempt } from './attempt.ts'

export const ORIGIN_FILE = '.origin'

export interface LabOrigin {
  readonly host: string
  /** Process IDs are valid only within one boot of a kernel, and one PID namespace. Both are empty without /proc. */
  readonly boot: string
  readonly pidNamespace: string
  readonly job?: string | undefined
  /** The version that started the lab. 0.7.0 does not record it. */
  readonly putnext?: string
}

/** @param folder - that of a lab @returns null if there is no such record */
export const readLabOrigin = (folder: string): LabOrigin | null =>
  attempt(() => JSON.parse(readFileSync(join(folder, ORIGIN_FILE), 'utf8'))) ?? null

/** A command outside of any job may use every lab, so that a user can log in and look. */
export const areDifferentJobs = (one: string | undefined, other: string | undefined): boolean =>
  Boolean(one && other && one !== other)
