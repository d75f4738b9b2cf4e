// @module-tag long
/** A signal, a closed pipe and a full disk, with the compiled command. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, mkdtempSync, openSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { until } from '../../../test/support/until.ts'
import { titled } from '../../stack/host/testing/requirements.ts'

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
const IDLE_LAB = '{ version: 1, name: idle, mode: inproc, nodes: { a } }'

let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'putnext-end-'))
  writeFileSync(join(folder, 'lab.yaml'), LAB)
  writeFileSync(join(folder, 'idle.yaml'), IDLE_LAB)
  return () => rmSync(folder, { recursive: true })
})

function start(line: string, stdout: 'pipe' | 'full' = 'pipe') {
  const fd = stdout === 'full' ? openSync('/dev/full', 'w') : stdout
  const child: ChildProcess = spawn(process.execPath, [MAIN, ...line.split(' ')], {
    cwd: folder,
    env: { ...process.env, PUTNEXT_STATE_DIR: folder },
    stdio: ['ignore', fd, 'pipe'],
  })
  if (fd !== 'pipe') closeSync(fd)
  onTestFinished(() => void child.kill('SIGKILL'))
  return { child, code: once(child, 'exit').then(([code]) => code) }
}

describe.skipIf(reason !== '')(titled('a command that ends early', reason), () => {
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
  ] as const)('"%s" stops waiting for a silent node at %s', async ([line, signal, expected]) => {
    const node = createServer(socket => socket.on('error', () => {}).resume()).listen(join(folder, 'n1.sock'))
    onTestFinished(() => void node.close())
    const { child, code } = start(line)
    node.once('connection', () => child.kill(signal))
    expect(await code).toBe(expected)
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
    let said = ''
    child.stderr!.on('data', chunk => (said += chunk))
    await until(() => said.includes('is up'))
    child.kill('SIGTERM')
    expect(await code).toBe(expected)
    expect(readdirSync(folder, { recursive: true }).filter(name => String(name).endsWith('.sock'))).toEqual(
      [],
    )
  })
})
