import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { runLine } from '../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../entry/commands.ts'
import { Interruption } from '../../stack/host/process/interruption.ts'
import type { CommandSpec, Invocation } from './command.ts'
import { parseArguments, resolveCommand } from './parse.ts'
import { expectsSignal } from './program.ts'

const PROGRAM = { commands: COMMANDS, groups: GROUPS }

describe('cli/interruption: the rule', () => {
  type Work = (out: Invocation['out'], interrupt: () => void) => void
  const late: Work = (out, interrupt) => {
    interrupt()
    out.report('part')
  }

  function run(work: Work, code: number | undefined, more: Partial<CommandSpec> = {}, reason?: Interruption) {
    const stop = new AbortController()
    const command = async ({ out }: Invocation): Promise<number | undefined> => {
      work(out, () => stop.abort(reason))
      return code
    }
    const commands = [{ name: 'try', summary: '', examples: [], load: async () => command, ...more }]
    return runLine({ commands, groups: [] }, 'try --json', { signal: stop.signal })
  }

  it.each([undefined, 0, 3])(
    'a command that is cut short and returns %s fails with its result',
    async code => {
      const output = await run(late, code)
      expect(output).toMatchObject({ code: 130, stderr: expect.stringContaining('cut short') })
      expect(JSON.parse(output.stdout)).toMatchObject({
        ok: false,
        result: 'part',
        error: { code: 'ERR_INTERRUPTED' },
      })
    },
  )

  it('a failure from before the signal stands, unless another one follows', async () => {
    const early: Work = (out, interrupt) => {
      out.report('whole')
      interrupt()
    }
    expect(await run(early, 3)).toMatchObject({ code: 3, stderr: '' })
    expect(await run(early, 0)).toMatchObject({ code: 130, stderr: 'putnext: interrupted\n' })
    const twice: Work = (out, interrupt) => {
      out.report('first')
      late(out, interrupt)
    }
    expect((await run(twice, 3)).code).toBe(130)
  })

  it.each([
    ['SIGINT', 130, 0],
    ['SIGTERM', 143, 0],
    ['SIGHUP', 129, 0],
    ['SIGPIPE', 141, 141],
    [null, 1, 1],
  ] as const)('%s gives %i, and %i at the regular end of a server', async (signal, code, ofServer) => {
    const reason = new Interruption(signal)
    const output = await run(late, 0, {}, reason)
    expect([output.code, JSON.parse(output.stdout).exitCode]).toEqual([code, code])
    expect((await run(late, 0, { runsUntilStopped: true }, reason)).code).toBe(ofServer)
  })

  it('a command that expects the signal keeps its code', async () => {
    expect(await run(late, 0, { runsUntilStopped: true })).toMatchObject({ code: 0, stderr: '' })
    expect(await run(late, undefined, { runsUntilStopped: true })).toMatchObject({ code: 130, stderr: '' })
    expect((await run(late, 7, { runsProgram: true })).code).toBe(7)
  })

  it.each([
    [0, 0],
    [130, 130],
    [143, 130],
  ])('if the command has run again in another process, its %i becomes %i', async (inner, code) => {
    const again: Work = (out, interrupt) => {
      out.handOver()
      interrupt()
    }
    expect(await run(again, inner)).toMatchObject({ code, stdout: '' })
  })
})

describe('cli/interruption: the exceptions', () => {
  const namesWith = (key: keyof CommandSpec): string =>
    COMMANDS.filter(one => one[key] !== undefined && !one.isInternal)
      .map(({ name }) => name)
      .sort()
      .join(', ')

  it('are these commands, as in docs/reference/cli.md', () => {
    expect(namesWith('runsUntilStopped')).toBe(
      'capture, cluster watch, console, copies, course start, farm, filter, iperf, kv watch, lab logs, lab record, ' +
        'lab up, name register, name watch, nc, node boot, node inspect, node run, plumb, serve, sim replay, socks, view',
    )
    expect(namesWith('runsProgram')).toBe(
      'console, copies, exec, fs lock, job submit, kv lock, lab exec, lease run, run, socks',
    )
  })

  function expects(line: string): boolean {
    const found = resolveCommand(line.split(' '), COMMANDS, GROUPS)
    if (found.kind !== 'command') throw new Error(`${line} is no command`)
    return expectsSignal(found.command, parseArguments(found.args, found.command))
  }

  it.each([
    ['capture n1', 'capture n1 -c 5'],
    ['capture n1', 'capture n1 --seconds 5'],
    ['console n1 log --follow', 'console n1 log'],
    ['copies n1', 'copies n1 -c 5'],
    ['farm n1 --watch', 'farm n1'],
    ['filter n1 trace', 'filter n1 trace --count 5'],
    ['iperf n1 -s', 'iperf n1 -s -1'],
    ['iperf n1 -s', 'iperf n1 -c b'],
    ['lab logs n1 --follow', 'lab logs n1'],
    ['lab record l', 'lab record l --seconds 5'],
    ['lab up l.yaml --pace 1', 'lab up l.yaml --pace 1 --seconds 5'],
    ['nc n1 -l 7', 'nc n1 b 7'],
    ['nc n1 -u -l 7', 'nc n1 -u b 7'],
    ['node run n.yaml', 'node run n.yaml --dry-run'],
    ['plumb n1 reload m.ts --watch', 'plumb n1 reload m.ts'],
    ['sim replay l.yaml 1 --view', 'sim replay l.yaml 1'],
  ])('"%s" runs until Ctrl-C, and "%s" does not', (endless, finite) => {
    expect([expects(endless), expects(finite)]).toEqual([true, false])
  })
})

describe('cli/interruption: labs whose file decides whether they end', () => {
  function labIn(mode: string) {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-cut-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const file = join(folder, 'l.yaml')
    writeFileSync(
      file,
      `{ version: 1, name: cut, mode: ${mode}, nodes: { a: {}, b: {} }, links: [a -- b], ` +
        'events: [{ at 0s: cut a--b }, { at 3000s: cut a--b }] }',
    )
    return { folder, file, env: { PUTNEXT_STATE_DIR: folder } }
  }

  it.each([
    ['inproc', '--play'],
    ['sim', '--pace 1'],
  ])('a lab in mode %s with %s fails if events are left', async (mode, flag) => {
    const { file, env } = labIn(mode)
    const stop = new AbortController()
    const output = await runLine(PROGRAM, `lab up ${file} ${flag}`, {
      env,
      signal: stop.signal,
      onOutput: () => stop.abort(),
    })
    expect(output).toMatchObject({ code: 130, stderr: expect.stringContaining('was cut short') })
  })

  it('a recording of a simulation says where it was cut short', async () => {
    const { folder, file, env } = labIn('sim')
    const path = join(folder, 'l.jsonl')
    const output = await runLine(PROGRAM, `lab record ${file} -o ${path}`, {
      env,
      signal: AbortSignal.abort(),
    })
    expect(output).toMatchObject({ code: 130, stderr: expect.stringContaining('is incomplete') })
    expect(readFileSync(path, 'utf8')).toContain('the recording was interrupted here')
  })
})
