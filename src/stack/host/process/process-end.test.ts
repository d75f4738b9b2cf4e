import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { findProgram } from '../privilege.ts'
import {
  endRecordPath,
  readProcessEnd,
  spawnWatched,
  WAITER_VARIABLE,
  type WatchedProcess,
} from './process-end.ts'
import { statFields } from './processes.ts'

let log: string

beforeEach(() => {
  log = join(mkdtempSync(join(tmpdir(), 'putnext end-')), 'n1.log')
})

afterEach(() => {
  vi.unstubAllEnvs()
  rmSync(join(log, '..'), { recursive: true })
})

/** @param shell - replaces the shell that `spawnWatched` chooses */
function start(command: string[], ...shell: string[]): WatchedProcess {
  return spawnWatched(
    (chosen, args, options) => {
      const [program, ...words] = shell.length === 0 ? [chosen, ...args] : [...shell, ...args.slice(-3)]
      return spawn(program!, words, { ...options, env: { ...process.env, ...options.env } })
    },
    command,
    log,
  )
}

const SHELLS = [['sh'], ['bash', '--posix', '-p'], ['busybox', 'sh']]

for (const shell of SHELLS)
  describe.skipIf(process.platform !== 'linux' || findProgram([shell[0]!]) === null)(
    `under ${shell[0]}`,
    () => {
      it.each([
        ['exit 0', { exitCode: 0 }, 'exit code 0'],
        ['exit 137', { exitCode: 137 }, 'exit code 137'],
        ['kill -KILL $$', { signal: 'SIGKILL' }, 'signal SIGKILL'],
        ['kill -TERM $$', { signal: 'SIGTERM' }, 'signal SIGTERM'],
        ['ulimit -c 0; kill -BUS $$', { signal: 'SIGBUS' }, 'signal SIGBUS'],
      ])('records the end by %s', async (script, end, text) => {
        const { record, ended } = start(['sh', '-c', `echo "it's $$" >&2; ${script}`], ...shell)
        await until(() => ended() !== null, 'the end')
        expect([ended(), await readProcessEnd(log)]).toEqual([text, end])
        expect(readFileSync(log, 'utf8')).toMatch(
          new RegExp(`^it's ${record!.pid}\n\\S+Z info process.ended: ${text}\n$`),
        )
      })
    },
  )

describe.skipIf(process.platform !== 'linux')('a watched process', () => {
  it('has no end while it runs, and none that is made up if its shell is killed too', async () => {
    const { record, ended } = start(['sleep', '600'])
    const fields = statFields(record!.pid)!
    expect([fields[19], ended(), await readProcessEnd(log)]).toEqual([record!.startTime, null, null])
    for (const pid of [Number(fields[1]), record!.pid]) process.kill(pid, 'SIGKILL')
    await until(() => ended() !== null, 'the end')
    expect([ended(), await readProcessEnd(log)]).toEqual(['an unknown signal or exit code', null])
  })

  it.each([
    ['version 1', { exitCode: 3 }],
    ['version 2', null],
  ])('has an end only in a record whose format is known: %s', async (head, end) => {
    writeFileSync(endRecordPath(log), `${head}\nended: exit code 3\n`)
    expect(await readProcessEnd(log)).toEqual(end)
  })

  it('is not mistaken if its shell starts with a warning', async () => {
    const { ended } = start(['sh', '-c', 'exit 137'], 'sh', '-c', 'echo warning >&2; exec sh "$@"', 'sh')
    await until(() => ended() !== null, 'the end')
    expect(await readProcessEnd(log)).toEqual({ exitCode: 137 })
  })

  it.skipIf(findProgram(['bash']) === null)(
    'gets variables of any name, but not that of its shell',
    async () => {
      vi.stubEnv('my-key', 'kept')
      const { ended } = start(['env'])
      await until(() => ended() !== null, 'the end')
      expect(readFileSync(log, 'utf8')).toContain('my-key=kept\n')
      expect(readFileSync(log, 'utf8')).not.toContain(WAITER_VARIABLE)
    },
  )
})
