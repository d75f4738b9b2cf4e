/** The library that is preloaded into real servers, with a small C program in the place of a server. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { chmodSync, closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ServerClock } from '../../../src/lab/simulate/server/server-clock.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'

const SOURCE = fileURLToPath(new URL('servers/waits.c', import.meta.url))
const REAPER = fileURLToPath(new URL('servers/reaper.mjs', import.meta.url))
const EPOCH_US = Date.UTC(2026, 0, 1) * 1_000
const compiler = findProgram(['cc', 'gcc', 'clang'])
const reason = missing('shim') || (compiler ? '' : 'no C compiler')

describe.skipIf(reason)(titleWithSkipReason("the servers' clock", reason), () => {
  let folder: string

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'putnext-clock-'))
    execFileSync(compiler!, ['-pthread', '-o', join(folder, 'dynamic'), SOURCE])
    execFileSync(compiler!, ['-pthread', '-static', '-o', join(folder, 'static'), SOURCE])
  })
  afterAll(() => rmSync(folder, { recursive: true }))

  /** Moves the clock from timer to timer. The limit holds from `fromUs` on. @returns the lines that the command printed */
  async function run(command: string, { seed = '1', limitMs = 60_000, fromUs = 0 } = {}): Promise<string[]> {
    const own = mkdtempSync(join(folder, 'run-'))
    const clock = new ServerClock(own, seed)
    const output = openSync(join(own, 'output'), 'a')
    clock.set(EPOCH_US, 0)
    const child = spawn('/bin/sh', ['-c', `exec ${command}`], {
      cwd: folder,
      env: clock.env,
      stdio: ['ignore', output, output],
    })
    try {
      for (let nowUs = 0; Number.isFinite(nowUs); nowUs = clock.nextDeadlineUs) {
        clock.set(EPOCH_US + nowUs, nowUs)
        await clock.runUntilIdle(child.pid!, nowUs < fromUs ? 60_000 : limitMs)
      }
      expect(clock.pids).toEqual([])
      return readFileSync(join(own, 'output'), 'utf8').trim().split('\n')
    } finally {
      child.kill('SIGKILL')
      clock.close()
      closeSync(output)
    }
  }

  it('ends each kind of wait at the exact microsecond', async () => {
    expect(await run('./dynamic waits')).toEqual([
      'sleep 3600000000 0',
      'nanosleep 2 0',
      'clock_nanosleep 30 0',
      'poll 4000 0',
      'select 50 0',
      'epoll_wait 6000 0',
      'cond_timedwait 10 1',
      'sem_timedwait 20 -1',
      'cond_signal 70 0',
      'sem_post 80 0',
      'setitimer 100 -1',
      'period 200 -1',
      'alarm 9000000 -1',
      'spin 2000 0',
    ])
  })

  it('runs processes that are due together oldest first, with ids and chance that repeat', async () => {
    const lines = await run('./dynamic race')
    const ids = [5_000_002, 5_000_003, 5_000_004, 5_000_005]
    expect(lines.map(line => line.split(':')[0])).toEqual([
      ...ids.map(id => `${id} of 5000001`),
      ...ids.map(id => `${id} ended`),
    ])
    expect(await run('./dynamic race')).toEqual(lines)
    const both = [...lines, ...(await run('./dynamic race', { seed: '2' }))]
    expect(new Set(both.flatMap(line => line.split(': ')[1]?.split(' ') ?? [])).size).toBe(16)
  })

  it('waits for a thread that only shows the state S, also without the right to trace it', () => {
    // Root in a usual container lacks this capability, and starts the server as another user.
    const container = process.getuid!() === 0 ? ['setpriv', '--bounding-set', '-sys_ptrace'] : []
    const cpu = /Cpus_allowed_list:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'latin1'))![1]!
    const command = [...container, process.execPath, REAPER, join(folder, 'dynamic'), 'reap']
    chmodSync(folder, 0o755)
    const { stdout, stderr } = spawnSync('taskset', ['-c', cpu, ...command], { encoding: 'utf8' })
    expect({ stdout, stderr }).toEqual({ stdout: 'reaping took 0\n', stderr: '' })
  })

  it('gives a program the same addresses in each run', async ({ skip }) => {
    if (spawnSync('setarch', ['-R', 'true']).status !== 0)
      skip('address randomisation cannot be turned off here')
    expect(await run('./dynamic address')).toEqual(await run('./dynamic address'))
  })

  it('refuses a program that would follow real time', async () => {
    await expect(run('./static sleep')).rejects.toThrow('static did not load server-clock.so')
    expect(await run('./dynamic timerfd')).toEqual([expect.stringContaining('does not follow virtual time')])
  })

  it('gives up on a program that never sleeps', async () => {
    await expect(run('./dynamic compute', { limitMs: 100 })).rejects.toThrow('raise the option "realLimit"')
  })

  it('names a thread that polls memory for one that cannot run', async () => {
    await expect(run('./dynamic poll', { limitMs: 500, fromUs: 150 })).rejects.toThrow(
      /in "\.\/dynamic poll"\. Another of its threads waits for a turn/,
    )
  })
})
