// @module-tag long
/** A signal, a closed pipe and a full disk, with the compiled command. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { until } from '../../../test/support/until.ts'
import { WHOLE_LAB } from '../../lab/inproc/lab-client.ts'
import { LabDirectory } from '../../lab/state/lab-directory.ts'
import { titleWithSkipReason } from '../../stack/host/testing/requirements.ts'

const MAIN = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url))
const reason = !existsSync(MAIN) ? 'dist is not built' : !existsSync('/dev/full') ? 'no /dev/full' : ''

/** Its simulation takes hours. */
const LAB = `version: 1
name: long
mode: sim
nodes: { a, b }
links: [{ endpoints: [a, b], impair: { rate: 100Mbit, delay: 1ms } }]
events: [{ at 0s: iperf a b for=80000s }]
`
const IDLE_LAB = '{ version: 1, name: idle, mode: inproc, nodes: { a, b }, links: [a -- b] }'
/** It hides a failed write from the command. */
const STEP = `console.error('loaded')
export function map(line, emit) { try { emit(line.repeat(1e6), 1) } catch {} }`

let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'putnext-end-'))
  writeFileSync(join(folder, 'lab.yaml'), LAB)
  writeFileSync(join(folder, 'idle.yaml'), IDLE_LAB)
  writeFileSync(join(folder, 'step.mjs'), STEP)
  return () => rmSync(folder, { recursive: true })
})

function start(line: string, stdout: 'pipe' | 'full' = 'pipe', stdin: 'ignore' | 'pipe' = 'ignore') {
  const fd = stdout === 'full' ? openSync('/dev/full', 'w') : stdout
  const child: ChildProcess = spawn(process.execPath, [MAIN, ...line.split(' ')], {
    cwd: folder,
    env: { ...process.env, PUTNEXT_STATE_DIR: folder },
    stdio: [stdin, fd, 'pipe'],
  })
  if (fd !== 'pipe') closeSync(fd)
  onTestFinished(() => void child.kill('SIGKILL'))
  return { child, code: once(child, 'exit').then(([code]) => code) }
}

describe.skipIf(reason !== '')(titleWithSkipReason('a command that ends early', reason), () => {
  it.for([
    ['node status', 'SIGTERM', 143],
    ['node stop n1', 'SIGINT', 130],
    ['ping n1 10.0.0.1 -c 3', 'SIGTERM', 143],
    ['iperf n1 -c 10.0.0.1', 'SIGINT', 130],
    ['nc n1 -l 7', 'SIGTERM', 143],
    ['kv put n1 key value', 'SIGHUP', 129],
    ['lease run n1 name -- true', 'SIGTERM', 143],
    ['job wait n1 1', 'SIGTERM', 143],
    ['config set n1 a=b --wait', 'SIGTERM', 143],
    ['upgrade status --wait', 'SIGINT', 130],
    ['upgrade undo --centre n1', 'SIGTERM', 143],
  ] as const)('"%s" stops waiting for a silent node at %s', async ([line, signal, expected]) => {
    const node = createServer(socket => socket.on('error', () => {}).resume()).listen(join(folder, 'n1.sock'))
    onTestFinished(() => void node.close())
    const { child, code } = start(line)
    node.once('connection', () => child.kill(signal))
    expect(await code).toBe(expected)
  })

  it.each(['lab fault down idle/a--b', 'lab ping idle', 'lab record idle -o out.jsonl --seconds 999 --json'])(
    '"%s" stops waiting for a lab that falls silent',
    async line => {
      const lab = start('lab up idle.yaml')
      let output = ''
      lab.child.stderr!.on('data', chunk => (output += chunk))
      await until(() => output.includes('is up'))
      // Only the lab's own port is silent. Its nodes still tell their release.
      const path = new LabDirectory('idle', folder).socket(WHOLE_LAB)
      rmSync(path)
      const port = createServer(socket => socket.on('error', () => {}).resume()).listen(path)
      onTestFinished(() => void port.close())
      const { child, code } = start(line)
      port.once('connection', () => child.kill('SIGTERM'))
      expect(await code).toBe(143)
    },
  )

  it.each(['SIGINT', 'SIGTERM'] as const)('a filter that waits for input ends at %s', async signal => {
    const { child } = start('mapreduce-filter map step.mjs', 'pipe', 'pipe')
    child.stderr!.once('data', () => child.kill(signal))
    expect(await once(child, 'exit')).toEqual([null, signal])
  })

  it.each([
    ['pipe', '', 141],
    ['full', 'putnext: cannot write the output: the disk is full\n', 1],
  ] as const)('a filter fails if it cannot write: %s', async (stdout, message, expected) => {
    const { child, code } = start('mapreduce-filter map step.mjs', stdout, 'pipe')
    child.stdout?.destroy()
    child.stdin!.end('a\n')
    expect([await text(child.stderr!), await code]).toEqual([`loaded\n${message}`, expected])
  })

  it.each([
    'lab draw lab.yaml -o full.svg',
    'lab record lab.yaml -o full.jsonl.gz',
    'lab record lab.yaml -o full.csv',
    'lab up captures.yaml',
  ])('"%s" fails if the disk of its file is full', async line => {
    for (const ending of ['svg', 'jsonl.gz', 'csv']) symlinkSync('/dev/full', join(folder, `full.${ending}`))
    const captures = LAB.replace('impair:', 'modules: [{ capture: { file: /dev/full } }], impair:')
    writeFileSync(join(folder, 'captures.yaml'), captures.replace('80000s', '0.01s'))
    const { child, code } = start(line)
    expect([await text(child.stderr!), await code]).toEqual([
      expect.stringMatching(/the disk is full|no space left/),
      1,
    ])
  })

  it('a simulation ends at SIGTERM', async () => {
    const { child, code } = start('lab up lab.yaml')
    child.stdout!.once('data', () => child.kill('SIGTERM'))
    expect(await code).toBe(143)
  })

  it.each(['--version', 'lab up lab.yaml'])('"%s" ends silently if its reader has left', async line => {
    const { child, code } = start(line)
    child.stdout!.destroy()
    expect([await text(child.stderr!), await code]).toEqual(['', 141])
  })

  it('a sweep ends if the reader of its progress has left', async () => {
    const { child, code } = start('lab sweep lab.yaml --seeds 2 --jobs 1 -o results')
    child.stderr!.destroy()
    expect(await code).toBe(141)
  })

  it.each(['--version --json', 'lab up lab.yaml'])('"%s" says that the disk is full', async line => {
    const { child, code } = start(line, 'full')
    expect([await text(child.stderr!), await code]).toEqual([
      'putnext: cannot write the output: the disk is full\n',
      1,
    ])
  })

  it.each([
    ['lab up idle.yaml', 0],
    ['lab up idle.yaml --json', 1],
  ])('"%s" serves on a full disk, and fails only if its result is lost', async (line, expected) => {
    const { child, code } = start(line, 'full')
    let output = ''
    child.stderr!.on('data', chunk => (output += chunk))
    await until(() => output.includes('is up'))
    child.kill('SIGTERM')
    expect(await code).toBe(expected)
    expect(readdirSync(folder, { recursive: true }).filter(name => String(name).endsWith('.sock'))).toEqual(
      [],
    )
  })
})
