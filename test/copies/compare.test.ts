/** `putnext copies --compare` measures all processes of a command, and gives no figure for a run that went wrong. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { statFields } from '../../src/stack/host/process/processes.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { type TimedRun, timedRun } from '../../src/tools/bench/programs/timed-run.ts'
import { profilerProblem } from '../../src/tools/copies/profiler.ts'
import { ROOT } from '../project/tree.ts'
import { freePort } from '../support/free-port.ts'
import { HANG_MS, until } from '../support/until.ts'
import { NODE, startCopies } from './command.ts'

const reason = profilerProblem() ?? ''
const FASTIFY = join(ROOT, 'test/packages/node_modules/fastify/fastify.js')

const run = (command: string, timeoutMs = HANG_MS): Promise<TimedRun> =>
  timedRun(command, {
    env: { PATH: process.env['PATH'] },
    timeoutMs,
    signal: new AbortController().signal,
    phase: 'here',
  })

describe.skipIf(reason !== '')(titleWithSkipReason('a timed run', reason), () => {
  it('includes the work and the memory of a process that outlives the command', async () => {
    const work = `globalThis.kept = Buffer.alloc(1e8, 1); setInterval(() => {}, 1e6)
      while (process.cpuUsage().user + process.cpuUsage().system < 2e5); console.log()`
    const measured = await run(`{ "${NODE}" -e '${work}' & } | head -n 1`)
    expect(measured.cpuMs).toBeGreaterThanOrEqual(180)
    expect(measured.peakBytes).toBeGreaterThan(1e8)
    expect(measured.leftRunning).toEqual(['node'])
  })

  it.each([
    ['echo sorry >&2; exit 4', /exit code 4 here.*\n {2}\| sorry$/],
    ['kill -9 $$', /ended with SIGKILL/],
    ['cat', /read its standard input/],
    ['cat /dev/stdin', /read its standard input/],
    [`"${NODE}" -e 'throw 1' & wait`, /process that crashed/],
  ])('refuses %s', (command, message) => expect(run(command)).rejects.toThrow(message))

  it.skipIf(findProgram(['perl'], process.env['PATH']) === null).each([
    ['ignores SIGCHLD', '$SIG{CHLD} = "IGNORE"'],
    [
      'sets SA_NOCLDWAIT',
      'use POSIX; sigaction(SIGCHLD, POSIX::SigAction->new("DEFAULT", POSIX::SigSet->new, 2))',
    ],
  ])('refuses a parent that %s', (_, setting) => {
    const child = 'until ((times)[0] > 0.3) { $n++ for 1..1e4 } sleep 1'
    return expect(run(`perl -e '${setting}; if (fork) { wait } else { ${child} }'`)).rejects.toThrow(
      /hid the CPU time/,
    )
  })

  it('gives up a command that does not end', () =>
    expect(run('sleep 1000', 50)).rejects.toThrow(/did not end/))
})

describe.skipIf(reason !== '')(titleWithSkipReason('putnext copies --compare', reason), () => {
  it.skipIf(!existsSync(FASTIFY) || findProgram(['curl'], process.env['PATH']) === null)(
    "finds the copy in the guide's Fastify upload",
    async () => {
      const guide = readFileSync(join(ROOT, 'docs/guides/copy-avoidance.md'), 'utf8')
      const [section] = /^## Find out whether it paid.*?^## /ms.exec(guide)!
      const port = String(await freePort())
      const files = Array.from(
        section.matchAll(/^```\w+\n(?:#|\/\/) (\S+)\n(.*?)^```/gms),
        ([, name, text]) => [name, text!.replace('3000', port).replace("'fastify'", JSON.stringify(FASTIFY))],
      )
      const [, ...commands] = /--compare '(sh .*)' '(.*)'/.exec(section)!
      const { ended, folder } = startCopies(['--compare', ...commands, '--rounds', '1', '-o', 'r.html'], {
        ...Object.fromEntries(files),
        '200MB.bin': 'x'.repeat(20e6),
      })
      const { code, stdout, stderr } = await ended
      expect(code, stderr).toBe(0)
      expect(stdout).toMatch(/^(1\.0|0\.9\d) fewer copies per byte; cannot tell .*1 round decides nothing/)
      expect(stdout).toMatch(/content-type-parser\.js:\d+ {2}Buffer\.concat +1\.00 +0\.00/)
      expect(stdout).toContain('programs other than Node.js (curl)')
      expect(stdout).toContain('node after.mjs outlived the command')
      expect(readFileSync(join(folder, 'r.html'), 'utf8')).toContain('fewer copies per byte')
    },
  )

  it('takes turns, and gives no figure if a late run fails', async () => {
    const command = (name: string): string =>
      `printf ${name} >> order; [ -z "$PUTNEXT_COPIES" ] || "${NODE}" -e 0; [ $(wc -c < order) -lt 9 ]`
    const { ended, folder } = startCopies(['--json', '--compare', command('a'), command('b')])
    const { code, stdout } = await ended
    expect(readFileSync(join(folder, 'order'), 'utf8')).toBe('abababbaa')
    expect(JSON.parse(stdout)).not.toHaveProperty('result')
    expect([code, JSON.parse(stdout).error.message]).toEqual([1, expect.stringContaining('in round 3')])
  })

  it('ends the program at a signal', async () => {
    const { child, ended, folder } = startCopies(['--compare', 'sleep 1000 & echo $! > pid; wait', 'true'])
    const pid = (): number =>
      existsSync(join(folder, 'pid')) ? Number(readFileSync(join(folder, 'pid'))) : 0
    await until(() => pid() > 0)
    child.kill('SIGINT')
    expect(await ended).toMatchObject({ code: 130, stdout: '' })
    expect(statFields(pid())).toBeNull()
  })
})
