// Measures the CPU time of a worker of vitest, with that of the programs that its tests start.
// A lab detaches from its parent, so only a control group counts its time. Without one, the figures lack such programs.

import { mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const VARIABLE = 'PUTNEXT_TEST_CGROUP'

/** USER_HZ, the unit of the times in /proc. */
const TICKS_PER_SECOND = 100

/** @param {string} path */
const read = path => readFileSync(path, 'utf8')

/** Makes a control group of version 2 for this run, inside the one of this process, if that is allowed. */
export function countDetachedPrograms() {
  let group = ''
  try {
    const [, mount] = /^\S+ (\S+) cgroup2 /m.exec(read('/proc/self/mounts')) ?? []
    const [, own] = /^0::(.*)/m.exec(read('/proc/self/cgroup')) ?? []
    if (mount === undefined || own === undefined) return
    group = join(mount, own, `putnext-test-${process.pid}`)
    mkdirSync(group)
  } catch {
    return
  }
  process.env[VARIABLE] = group
  process.once('exit', () => {
    const ofWorkers = readdirSync(group).filter(name => /^\d+$/.test(name))
    for (const name of [...ofWorkers, '']) {
      try {
        rmdirSync(join(group, name))
      } catch {
        console.error(`a process that a test started is still running: see ${join(group, name)}/cgroup.procs`)
      }
    }
  })
}

/** @returns {string | null} the control group of this worker, which it joins at the first call */
function joinGroup() {
  const run = process.env[VARIABLE]
  if (run === undefined) return null
  const group = join(run, String(process.pid))
  try {
    if (mkdirSync(group, { recursive: true })) writeFileSync(join(group, 'cgroup.procs'), '0')
    return group
  } catch {
    return null
  }
}

/** @returns {number} the CPU time of this worker and its programs, in seconds from any origin */
export function cpuSeconds() {
  const group = joinGroup()
  if (group !== null) return Number(/^usage_usec (\d+)/m.exec(read(join(group, 'cpu.stat')))?.[1]) / 1e6
  const { user, system } = process.cpuUsage()
  // proc(5): cutime and cstime, the times of the children that have been waited for.
  const fields =
    process.platform === 'linux' ? read('/proc/self/stat').replace(/.*\) /, '').split(' ').slice(13, 15) : []
  return (user + system) / 1e6 + fields.reduce((sum, ticks) => sum + Number(ticks) / TICKS_PER_SECOND, 0)
}
