// @module-tag long
/** A failed module in the commands and in a watch, and the ways to replace or dismiss it. */
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { checkNodeConfig, Node } from '../../../entry/node.ts'
import { DRAIN_MS } from '../../../node/base/drain-time.ts'
import { ControlClient } from '../../../node/control/client.ts'
import { ControlPort } from '../../../node/control/control.ts'
import type { TimelineEntry } from '../../../node/watch/entries.ts'
import { NodeWatch } from '../../../node/watch/node-watch.ts'
import { isStopper } from '../../../stack/checks/failed-instances.ts'
import { allocb } from '../../../stack/streams/mblk/alloc.ts'
import { put } from '../../../stack/streams/putnext.ts'
import { Stream } from '../../../stack/streams/stream.ts'
// Before a test begins: on a busy machine this takes as long as a test may.
import '../node/node-status.ts'
import './plumb.ts'

const STREAMS = new URL('../../../stack/checks/index.ts', import.meta.url).href
const WALL = `import { M_DATA, putnext } from '${STREAMS}'
export default { name: 'wall', hiwat: 2, lowat: 1, open: () => null, close() {}, read: { put: putnext },
  write: { put(q, mp) { if (mp.type === M_DATA && mp.wptr === mp.rptr) throw new Error('a bug'); putnext(q, mp) } } }`

let directory: string
let file: string
let node: Node
let port: ControlPort

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'putnext-failures-'))
  file = join(directory, 'wall.mjs')
  writeFileSync(file, WALL)
  const links = [
    {
      name: 'w0',
      driver: 'wire',
      wire: 'w0',
      modules: ['null', { [file]: null, onFault: 'remove' }, 'null'],
    },
    { name: 'w1', driver: 'wire', wire: 'w1', modules: ['null', file] },
  ]
  const config = checkNodeConfig({ version: 1, name: 'n1', arena: { size: '4MiB' }, links })
  node = await Node.start(config, { shim: null })
  port = await ControlPort.open(node, { path: join(directory, 'n1.sock') })
  for (const { stream } of node.links.values()) fail(stream)
})

afterEach(async () => {
  await port.close()
  expect((await node.close()).arenaWhole).toBe(true)
  rmSync(directory, { recursive: true })
})

const fail = (stream: Stream): void => put(stream.find('wall').other, allocb(node.runtime.arena, 64)!)
const run = (line: string): Promise<Said> =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, { env: { PUTNEXT_STATE_DIR: directory } })
const states = (): string[] =>
  node.failedModules().map(({ stream, isStopped }) => `${stream} ${isStopped ? 'stopped' : 'not stopped'}`)

it('plumb and node status show the place, the state of the link and the remedy', async () => {
  const texts = [
    `the module wall failed on w0 at ${file}:3, so w0 is open without it: a bug`,
    `the module wall failed on w1 at ${file}:3, so w1 is stopped: a bug`,
  ]
  const picture = (await run('plumb n1')).stdout
  expect(picture).toMatch(/─ null\n├─ \(wall\) +failed: data passes without it\n├─ null#2/)
  expect(picture).toMatch(
    /w1 \(stopped by the failed module wall.*\n.*\n├─ null\n├─ wall +failed: no data passes.*\n└─ wire/,
  )
  for (const line of ['plumb n1', 'node status n1']) {
    const { code, stdout } = await run(line)
    expect(code).toBe(line === 'plumb n1' ? 0 : 3)
    for (const text of [...texts, '"putnext plumb n1 dismiss w1 wall" opens w1'])
      expect(stdout).toContain(text)
    const common = { module: 'wall', reason: 'a bug', place: `${file}:3`, count: 1, below: 'null' }
    expect(JSON.parse((await run(`${line} --json`)).stdout).result.failedModules).toEqual([
      { ...common, stream: 'w0', isOpen: true, isStopped: false },
      { ...common, stream: 'w1', isOpen: false, isStopped: true },
    ])
  }
  expect(await run('node status')).toMatchObject({ code: 3, stdout: expect.stringContaining(texts[1]!) })
  expect((await run('plumb n1 show w0')).stdout).not.toMatch(/\bw1\b/)
})

it.each(['dismiss w1', 'dismiss w1 wall', 'remove w1 wall'])(
  '%s opens the link, and says so',
  async words => {
    expect((await run(`plumb n1 ${words}`)).stdout).toContain('wall on w1: w1 is open now')
    expect([states(), node.links.get('w1')!.stream.modules]).toEqual([['w0 not stopped'], ['null']])
  },
)

it('a pop says that the link is open only when it takes the stopper', async () => {
  expect((await run('plumb n1 pop w1')).stdout).toContain('so w1 is stopped')
  expect(await run('plumb n1 set w1 wall port=7')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('wall has failed'),
  })
  expect((await run('plumb n1 pop w1')).stdout).toContain('w1 is open now')
})

it('dismisses all by default, and refuses a name that has no failure', async () => {
  expect((await run('plumb n1 dismiss w0 null')).stderr).toMatch(
    /"null" has failed.*\n.*wall on w0, wall on w1/,
  )
  expect(JSON.parse((await run('plumb n1 dismiss --json')).stdout).result.dismissed).toHaveLength(2)
  expect((await run('plumb n1 dismiss')).stdout).toBe('no module has failed\n')
  expect(node.status()).not.toHaveProperty('failedModules')
})

it('a push replaces the failure, and --on-fault decides the next one', async () => {
  await run('plumb n1 push w0 wall --on-fault stop')
  await run('plumb n1 insert w1 wall --below null --on-fault remove')
  expect(states()).toEqual([])
  for (const { stream } of node.links.values()) fail(stream)
  expect(states()).toEqual(['w0 stopped', 'w1 not stopped'])
  for (const words of [
    'push w0 wall --on-fault close',
    'push w0 wall onFault=stop',
    'pop w0 --on-fault stop',
  ])
    expect((await run(`plumb n1 ${words}`)).code, words).toBe(2)
  const request = { op: 'push', stream: 'w0', module: 'wall', onFault: 'close' as never } as const
  await expect(new ControlClient(port.path).change(request)).rejects.toThrow('must be "remove" or "stop"')
})

it('a stopped link stays stopped if the new instance fails at once', async () => {
  const failing = WALL.replace('read: { put: putnext }', "read: { put() { throw new Error('another bug') } }")
  writeFileSync(file, failing)
  utimesSync(file, 1, 1)
  await node.reloadModules(file)
  expect(node.failedModules()).toContainEqual(
    expect.objectContaining({ stream: 'w1', isStopped: true, reason: 'another bug' }),
  )
  expect(node.links.get('w1')!.stream.modules).toEqual(['null', 'wall'])
})

it('a reload of the unchanged file hides no failure', async () => {
  await node.reloadModules(file)
  for (const [name, { stream }] of node.links) {
    const isRunning = stream.modules.includes('wall') && !isStopper(stream.find('wall'))
    expect(states().some(state => state.startsWith(name))).toBe(!isRunning)
  }
})

it('the client outlasts the four waits of a reload on a node with several threads', async () => {
  const timeout = vi.spyOn(AbortSignal, 'timeout')
  onTestFinished(() => timeout.mockRestore())
  await new ControlClient(port.path).change({ op: 'reload', file })
  expect(timeout.mock.lastCall![0]).toBeGreaterThan(4 * DRAIN_MS)
})

it('counts the failures on sockets together', async () => {
  for (let i = 0; i < 2; i++) {
    const socket = Stream.open(node.runtime, 'udp')
    socket.push('wall')
    fail(socket)
    socket.close()
  }
  expect((await run('plumb n1')).stdout).toContain(
    `wall failed 2 times on udp at ${file}:3, which affects no link`,
  )
})

it('a watch has the failures in the plumbing, and as roles until they end', async () => {
  const entries: TimelineEntry[] = []
  const watch = new NodeWatch(node, { nowUs: () => 0, sink: batch => void entries.push(...batch) })
  watch.reportPlumbing()
  expect(entries.at(-1)).toMatchObject({ type: 'plumbing', failedModules: node.failedModules() })
  await node.dismissFailures({ stream: 'w0' })
  watch.report()
  watch.close()
  expect(entries.flatMap(entry => (entry.type === 'mark' && entry.role ? [entry.role] : []))).toEqual([
    ['wall on w0', 'module failed'],
    ['wall on w1', 'module failed'],
    ['wall on w0', null],
  ])
})
