import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, it, onTestFinished, vi } from 'vitest'
import { until } from '../../../test/support/until.ts'
import { findProgram } from '../../stack/host/privilege.ts'
import { titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import { isAlive, isPaused, recordOf, signalProcess } from './marks.ts'

vi.mock(import('../../stack/host/process/processes.ts'), async original => ({
  ...(await original()),
  statFields: () => null,
}))

const reason = findProgram(['ps']) === null ? 'no ps' : ''

it.skipIf(reason !== '')(
  titleWithSkipReason('without /proc, ps tells a process from a later one with its id', reason),
  async () => {
    const child = spawn('sleep', ['600'])
    onTestFinished(() => void child.kill('SIGKILL'))
    const record = recordOf(child.pid!)!
    const earlier = { ...record, startTime: String(Number(record.startTime) - 60_000) }
    expect([isAlive(record), isAlive(earlier), signalProcess(earlier, 'SIGKILL')]).toEqual([
      true,
      false,
      false,
    ])
    // Putnext 0.5.0 recorded no time.
    expect(isAlive({ ...record, startTime: '0' })).toBe(true)
    child.kill('SIGSTOP')
    await until(() => isPaused(record), 'the pause')
    child.kill('SIGKILL')
    await once(child, 'exit')
    expect(isAlive(record)).toBe(false)
  },
)
