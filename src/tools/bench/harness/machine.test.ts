import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { distFile } from '../../../stack/host/package-path.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'
import { describeMachine, machineWarnings, stolenTimeWarnings } from './machine.ts'
import { parseProcessors } from './placement.ts'

it('warns of stolen time by its share of the time in which the processors had work', () => {
  const before = 'cpu  100 0 100 100 0 0 0 100 0 0\ncpu0 1 2 3'
  expect(stolenTimeWarnings(before, 'cpu  160 0 120 9000 0 0 0 120 0 0')[0]).toMatch(/withheld 20 %/)
  expect(stolenTimeWarnings(before, 'cpu  160 0 139 100 0 0 0 101 0 0')).toEqual([])
  expect([stolenTimeWarnings(before, before), stolenTimeWarnings('', '')]).toEqual([[], []])
})

const noTaskset = findProgram(['taskset']) === null ? 'no taskset' : ''
it.skipIf(noTaskset !== '')(
  titleWithSkipReason('reports one CPU for a benchmark that is confined to one', noTaskset),
  () => {
    const [cpu] = parseProcessors(readFileSync('/proc/self/status', 'utf8'))
    const program = `import('${distFile('bench/documents.js')}').then(bench => console.log(bench.describeMachine(1).processors))`
    const { stdout } = spawnSync('taskset', ['-c', String(cpu), process.execPath, '-e', program])
    expect(String(stdout)).toBe('1\n')
  },
)

it('warns of a CPU quota', () => {
  const machine = { ...describeMachine(1), busy: false, cpuQuota: 1.5 }
  expect(machineWarnings(machine, 10, [])).toContainEqual(expect.stringContaining('a quota of 1.5 CPUs'))
})
