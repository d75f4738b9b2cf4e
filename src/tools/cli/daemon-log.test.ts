// @module-tag long
/** A daemon's log and SIGHUP, with the compiled command. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { until } from '../../../test/support/until.ts'
import { ControlClient } from '../../node/control/client.ts'
import { missingProgram, titleWithSkipReason } from '../../stack/host/testing/requirements.ts'

const MAIN = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url))
const unbuilt = existsSync(MAIN) ? '' : 'dist is not built'

/** A service that prints at its start, and again on SIGUSR2: as many KiB as the file `size` says. */
const TALKER = `
import { readFileSync } from 'node:fs'
console.log('to stdout')
console.error('to stderr')
console.log('{"own":1}')
process.emitWarning('careful')
process.stdout.write(Buffer.from([0xc3]))
process.stdout.write(Buffer.from([0xa4, 0x0a]))
process.on('exit', () => process.stdout.write('unfinished'))
process.on('SIGUSR2', () => {
  for (let left = Number(readFileSync('size', 'utf8')); left > 0; left--) console.error('x'.repeat(1023))
})
`

let directory: string
let child: ChildProcess
let control: ControlClient
const runWords = (): string[] => [MAIN, 'node', 'run', 'n1.json', '--control', join(directory, 'n1.sock')]

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-log-'))
  const config = { version: 1, name: 'n1', arena: { size: '4MiB' }, services: { app: './talker.mjs' } }
  writeFileSync(join(directory, 'n1.json'), `${JSON.stringify(config, null, 2)}\n`)
  writeFileSync(join(directory, 'talker.mjs'), TALKER)
  control = new ControlClient(join(directory, 'n1.sock'))
})

afterEach(() => {
  child.kill('SIGKILL')
  rmSync(directory, { recursive: true })
})

async function lostLines(): Promise<number> {
  await delay(50)
  expect(child.exitCode ?? child.signalCode).toBeNull()
  const text = await control.metrics().catch(() => '')
  return Number(/^putnext_log_lost_lines_total (\d+)$/m.exec(text)?.[1] ?? -1)
}

async function start(log: 'pipe' | number, ...flags: string[]): Promise<void> {
  child = spawn(process.execPath, [...runWords(), ...flags], { cwd: directory, stdio: ['ignore', log, log] })
  await until(async () => (await lostLines()) >= 0, 'the start')
}

function print(kibibytes: number): void {
  writeFileSync(join(directory, 'size'), `${kibibytes}`)
  child.kill('SIGUSR2')
}

async function stop(): Promise<unknown> {
  child.kill('SIGTERM')
  return (await once(child, 'close'))[0]
}

function textOf(stream: NodeJS.ReadableStream): () => string {
  let text = ''
  stream.setEncoding('utf8').on('data', piece => (text += piece))
  return () => text
}

const parsed = (text: string): unknown[] =>
  text
    .trimEnd()
    .split('\n')
    .map(line => JSON.parse(line))

describe.skipIf(unbuilt !== '')(titleWithSkipReason('the log of a daemon', unbuilt), () => {
  it('goes on after SIGHUP, and counts the lines for a reader that stalls or has gone', async () => {
    await start('pipe')
    child.kill('SIGHUP')
    print(20_000)
    await until(async () => (await lostLines()) > 0, 'the limit of the backlog')
    child.stderr!.destroy()
    await until(async () => (await lostLines()) > 16_000, 'the loss of the backlog')
    const before = await lostLines()
    print(3)
    await until(async () => (await lostLines()) >= before + 3, 'three more lost lines')
    child.stdout!.destroy()
    expect(await stop()).toBe(0)
  })

  const noLimit = missingProgram('prlimit')
  it.skipIf(noLimit !== '')(
    titleWithSkipReason('completes a cut line when there is room, and reports the loss', noLimit),
    async () => {
      const path = join(directory, 'log')
      const fd = openSync(path, 'a')
      await start(fd, '--json').finally(() => closeSync(fd))
      await until(() => readFileSync(path, 'utf8').includes('"ready"'))
      const limit = (size: number | string) =>
        execFileSync('prlimit', [`--pid=${child.pid}`, `--fsize=${size}:`])
      limit(readFileSync(path).length + 100)
      print(4)
      await until(async () => (await lostLines()) === 3, 'three lost lines')
      limit('unlimited')
      expect(await stop()).toBe(0)
      const lines = parsed(readFileSync(path, 'utf8'))
      expect(lines).toContainEqual(expect.objectContaining({ text: 'x'.repeat(1_023) }))
      expect(lines).toContainEqual(
        expect.objectContaining({ name: 'log.lost', text: 'lines not written: 3' }),
      )
    },
  )

  it('--json: every line is JSON, and stdout has only the document', async () => {
    await start('pipe', '--json')
    const [stdout, stderr] = [textOf(child.stdout!), textOf(child.stderr!)]
    expect(await stop()).toBe(0)
    expect(parsed(stdout())).toMatchObject([{ command: 'node run', ok: true }])
    for (const line of [
      { level: 'info', name: 'stdout', text: 'to stdout' },
      { level: 'warn', name: 'stderr', text: 'to stderr' },
      { own: 1 },
      { name: 'stderr', text: expect.stringContaining('Warning: careful') },
      { text: 'ä' },
      { text: 'unfinished' },
      { name: 'command', text: 'n1 ended: the arena is whole' },
    ])
      expect(parsed(stderr())).toContainEqual(expect.objectContaining(line))
  })

  const noScript = missingProgram('script')
  it.skipIf(noScript !== '')(
    titleWithSkipReason('SIGHUP ends a node that has a terminal, gracefully', noScript),
    async () => {
      const line = [process.execPath, ...runWords()].map(word => `'${word}'`).join(' ')
      child = spawn('script', ['-qec', `exec ${line}`, '/dev/null'], { cwd: directory })
      const shown = textOf(child.stdout!)
      await until(() => shown().includes('ready: n1'))
      const closed = once(child, 'close')
      process.kill((await control.status()).pid, 'SIGHUP')
      expect((await closed)[0]).toBe(0)
      expect(shown()).toContain('n1 ended: the arena is whole')
    },
  )
})
