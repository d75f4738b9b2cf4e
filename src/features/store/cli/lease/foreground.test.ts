// @module-tag heavy
/** Commands that run a program in the foreground, as processes: signals, terminals, and what the program leaves behind. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { until } from '../../../../../test/support/until.ts'
import { findProgram } from '../../../../stack/host/privilege.ts'
import { descendantsOf, sendSignal } from '../../../../stack/host/process/processes.ts'
import { missing, titleWithSkipReason } from '../../../../stack/host/testing/requirements.ts'

const MAIN = fileURLToPath(new URL('../../../../../dist/cli/main.js', import.meta.url))
const reason = missing('shim') || (existsSync(MAIN) ? '' : 'dist is not built')

/** Ignores SIGTERM, as does its daemon, which has left its process group, its session and its parent. */
const STUBBORN = `trap '' TERM; daemon=$(setsid sleep 60 >/dev/null 2>&1 & echo $!); echo $$ $daemon >pids; exec sleep 60`
const COUNT_LIVING = 'n=0; for pid in $(cat pids); do kill -0 $pid 2>/dev/null && n=$((n + 1)); done; exit $n'

describe.skipIf(reason !== '')(titleWithSkipReason('programs in the foreground', reason), () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-foreground-'))
  const options = {
    cwd: directory,
    env: { ...process.env, PUTNEXT_STATE_DIR: directory },
    detached: true,
  }
  const started: ChildProcess[] = []
  const pids = join(directory, 'pids')
  const isWritten = (): boolean => existsSync(pids) && readFileSync(pids, 'utf8').endsWith('\n')

  const ask = (line: string): string =>
    spawnSync(process.execPath, [MAIN, ...line.split(' ')], options).stdout.toString()
  let node: ChildProcess

  beforeAll(async () => {
    writeFileSync(join(directory, 'n1.yaml'), '{version: 1, name: n1, services: {store: {directory: data}}}')
    const words = [MAIN, 'node', 'run', 'n1.yaml', '--ready-fd', '3']
    node = spawn(process.execPath, words, { ...options, stdio: ['ignore', 'ignore', 'ignore', 'pipe'] })
    await once(node.stdio[3]!, 'data')
  })
  afterAll(async () => {
    node.kill()
    await once(node, 'exit')
    rmSync(directory, { recursive: true })
  })
  afterEach(() => {
    for (const { pid, exitCode, signalCode } of started.splice(0))
      if (exitCode === null && signalCode === null)
        for (const one of [...descendantsOf(pid!), pid!]) sendSignal(one, 'SIGKILL')
    rmSync(pids, { force: true })
  })

  function start(
    program: string,
    ...words: string[]
  ): { child: ChildProcess; pid: number; code: Promise<unknown> } {
    const child = spawn(program, words, options)
    started.push(child)
    return { child, pid: child.pid!, code: once(child, 'exit').then(([code]) => code) }
  }

  const putnext = (line: string, script: string): ReturnType<typeof start> =>
    start(process.execPath, MAIN, ...line.split(' '), '-q', '--', 'sh', '-c', script)

  /** Ids of the leases that hold a name or wait for it. */
  const inLine = (name: string): string[] =>
    ask('lease list n1').match(new RegExp(`^\\w+(?= .*/${name}/)`, 'gm')) ?? []

  it.each<[string, (pid: number, lease: string) => unknown]>([
    ['killed', pid => sendSignal(-pid, 'SIGKILL')],
    ['stopped', pid => sendSignal(pid, 'SIGSTOP')],
    ['revoked', (_, lease) => ask(`lease revoke n1 ${lease}`)],
  ])('lease run is %s: nothing of its program is left when the next one starts', async (name, fault) => {
    const first = putnext(`lease run n1 ${name} --ttl 3s`, STUBBORN)
    await until(isWritten)
    const [lease] = inLine(name)
    const next = putnext(`lease run n1 ${name}`, COUNT_LIVING)
    await until(() => inLine(name).some(id => id !== lease))
    fault(first.pid, lease!)
    expect(await next.code).toBe(0)
  })

  it('lease run ends what its program leaves behind, and has its exit code', async () => {
    expect(await putnext('lease run n1 rest', 'setsid sleep 60 & echo $! >pids; exit 5').code).toBe(5)
    expect(await start('sh', '-c', COUNT_LIVING).code).toBe(0)
  })

  describe.each(['run n1', 'lease run n1 signals'])('%s', line => {
    // The trap runs between two commands, so signals that come a little apart are counted apart.
    const counting = `n=0; trap 'n=$((n + 1))' INT; echo >pids
      until [ $n -gt 0 ]; do sleep 0.02; done; for i in 1 2 3 4 5 6 7 8 9 10; do sleep 0.02; done; exit $n`

    it('SIGINT for the command alone is passed on', async () => {
      const { pid, code } = putnext(line, counting)
      await until(isWritten)
      sendSignal(pid, 'SIGINT')
      expect(await code).toBe(1)
    })

    it('SIGINT for the whole group is not', async () => {
      const { pid, code } = putnext(
        line,
        counting.replace('; for', '; rm pids; until [ -e pids ]; do sleep 0.02; done; for'),
      )
      await until(isWritten)
      // The command hears of it only when the program has counted it: two signals at once would count as one.
      sendSignal(pid, 'SIGSTOP')
      sendSignal(-pid, 'SIGINT')
      await until(() => !existsSync(pids))
      sendSignal(pid, 'SIGCONT')
      await start('touch', pids).code
      expect(await code).toBe(1)
    })
  })

  it('the check of name register may write to /dev/stderr', async () => {
    const line = 'name register n1 web 10.0.0.1 --at 80 --json --check'.split(' ')
    const { child } = start(process.execPath, MAIN, ...line, 'echo >/dev/stdout && echo >/dev/stderr')
    expect(`${await once(child.stdout!, 'data')}`).toContain('"health":"well"')
  })

  it.skipIf(findProgram(['script']) === null)(
    titleWithSkipReason(
      'the program of lease run has the terminal',
      findProgram(['script']) === null ? 'no script' : '',
    ),
    async () => {
      const line = `'${process.execPath}' '${MAIN}' lease run n1 tty -- sh -c 'read word </dev/tty; echo "<$word>"'`
      const { child, code } = start('script', '-qec', line, '/dev/null')
      child.stdin!.write('typed\n')
      expect(await text(child.stdout!)).toContain('<typed>')
      expect(await code).toBe(0)
    },
  )
})
