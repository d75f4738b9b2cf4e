/** The CPUs and the memory that this process may really use: a container or a batch job grants less than the machine has. */
import { readFileSync } from 'node:fs'
import { availableParallelism, totalmem } from 'node:os'

/** Returns the text of a file; empty if it cannot be read. */
type TextReader = (path: string) => string

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'latin1')
  } catch {
    return ''
  }
}

/**
 * The smallest CPU quota of this process's control groups, in CPUs; `Infinity` without one. Node ignores the quota
 * of a parent group.
 * @see cgroups(7)
 */
export function cpuQuota(read: TextReader = readOrEmpty): number {
  let least = Number.POSITIVE_INFINITY
  for (const [, controllers, path] of read('/proc/self/cgroup').matchAll(/^\d+:([^:\n]*):(.*)$/gm)) {
    if (controllers !== '' && !controllers!.split(',').includes('cpu')) continue
    // A container's own group is mounted as the root, whatever its path is.
    for (const names = path!.split('/'); names.length > 0; names.pop()) {
      const file = `/sys/fs/cgroup/${controllers}${names.join('/')}/cpu.`
      const text = controllers
        ? read(`${file}cfs_quota_us`) + read(`${file}cfs_period_us`)
        : read(`${file}max`)
      const [quota = 0, period = 0] = text.split(/\s/).map(Number)
      if (quota > 0 && period > 0) least = Math.min(least, quota / period)
    }
  }
  return least
}

let cachedQuota: number | undefined

/** Number of CPUs that this process can keep busy, by its affinity and its quota; at least 1. */
export function availableCpus(): number {
  cachedQuota ??= cpuQuota()
  return Math.max(1, Math.min(availableParallelism(), Math.floor(cachedQuota)))
}

/** The machine's memory or the limit of this process's control group, whichever is less. */
export const memoryLimitBytes = (): number => Math.min(totalmem(), process.constrainedMemory() || totalmem())
