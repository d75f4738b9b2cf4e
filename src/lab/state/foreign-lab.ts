/** Keeps commands away from the lab of another Slurm job, or of another machine that shares the state directory. */
import { readFileSync, readlinkSync } from 'node:fs'
import { hostname } from 'node:os'
import { basename } from 'node:path'
import { areDifferentJobs, type LabOrigin, readLabOrigin } from '../../node/base/lab-origin.ts'
import { StackError } from '../../stack/base/errors.ts'

export function ownOrigin(): LabOrigin {
  const names = { host: hostname(), job: process.env['SLURM_JOB_ID'] }
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'latin1')
    return { ...names, boot, pidNamespace: readlinkSync('/proc/self/ns/pid') }
  } catch {
    return { ...names, boot: '', pidNamespace: '' }
  }
}

/**
 * @param folder - that of a lab
 * @param isAbandoned - true if the lab has died, as it does with its job. The next job may then remove its files.
 * @returns the refusal, or null if this process may use the lab
 */
export function foreignLab(folder: string, isAbandoned: () => boolean): StackError | null {
  const origin = readLabOrigin(folder)
  if (origin === null) return null
  const [lab, own] = [basename(folder), ownOrigin()]
  const isOtherBoot = origin.boot !== own.boot && origin.boot !== '' && own.boot !== ''
  const isHidden = origin.boot === own.boot && origin.pidNamespace !== own.pidNamespace
  const hint = `run the command there, or give your lab another name with --name; if that lab is gone, remove ${folder}`
  // One difference is not enough: a lab's hosts have names of their own, and a machine may have booted again.
  if (origin.host !== own.host && isOtherBoot)
    return new StackError('ERR_BUSY', `the lab ${lab} was started on the machine ${origin.host}`, { hint })
  // Its processes would all seem dead from here.
  if (isHidden)
    return new StackError(
      'ERR_BUSY',
      `the lab ${lab} was started in another container or PID namespace, on ${origin.host}`,
      { hint },
    )
  if (!areDifferentJobs(origin.job, own.job) || isOtherBoot || isAbandoned()) return null
  return new StackError('ERR_BUSY', `the lab ${lab} belongs to the Slurm job ${origin.job}`, {
    hint: `give each job its own labs with "export PUTNEXT_STATE_DIR=$(mktemp -d)"; to use that job's lab, set SLURM_JOB_ID=${origin.job}`,
  })
}
