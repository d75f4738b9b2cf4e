/** Nodes share a process. They all have the same device name and addresses, so each must be in its own namespace. */
import { type ChildProcess, execFile, execFileSync, fork } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { guardedPid, markedProcesses } from '../../src/lab/state/marks.ts'
import type { NodeConfigInput } from '../../src/node/config/schema.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { createNamespace, deleteNamespace, netnsPath } from '../../src/stack/host/namespace.ts'
import {
  missing,
  missingProgram,
  shim,
  titleWithSkipReason,
} from '../../src/stack/host/testing/requirements.ts'
import { until } from '../support/until.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const reason =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  missingProgram('python3') ||
  missingProgram('prlimit') ||
  (existsSync(here('../../dist/node/shared-nodes.js')) ? '' : 'dist is not built')

const MARK = `pxs-${process.pid}`
const [ADDRESS, KERNEL] = ['10.77.1.2', '10.77.1.1']
const COMMON = { name: 'l0', addresses: [`${ADDRESS}/24`] }
const TUN = { ...COMMON, driver: 'tun', kernel: { addresses: [`${KERNEL}/24`] } }
const LINKS = { a: TUN, b: TUN, e: { ...COMMON, driver: 'ethernet', eager: true } }
const NAMES = ['a', 'b', 'e'] as const
type Name = (typeof NAMES)[number]

let directory: string
let child: ChildProcess
let lastId = 0
const peers: ChildProcess[] = []

const netns = (name: Name): string => `${MARK}-${name}`
const ip = (name: Name, ...lines: string[]): string =>
  execFileSync('ip', ['-n', netns(name), '-batch', '-'], { input: lines.join('\n'), encoding: 'utf8' })
const path = (name: Name, ending: string): string => join(directory, `${name}.${ending}`)
const log = (name: Name): string => readFileSync(path(name, 'log'), 'utf8')
const client = (name: Name): ControlClient => new ControlClient(path(name, 'sock'))

function call<Result>(name: string, ...args: unknown[]): Promise<Result> {
  const id = ++lastId
  child.send({ id, call: name, args })
  return new Promise(resolve => {
    const listener = (answer: { id: number; result: Result }): void => {
      if (answer.id !== id) return
      child.off('message', listener)
      resolve(answer.result)
    }
    child.on('message', listener)
  })
}

const configOf = (name: Name, more: object = {}) =>
  ({
    ...{ version: 1, name, control: path(name, 'sock'), links: [LINKS[name]], services: ['echo'] },
    ...{ hosts: { kernel: [KERNEL] }, ...more },
  }) as NodeConfigInput

async function launch(name: Name, more?: object): Promise<void> {
  const plan = { file: path(name, 'json'), log: path(name, 'log'), namespace: netnsPath(netns(name)) }
  writeFileSync(plan.file, JSON.stringify(configOf(name, more)))
  writeFileSync(plan.log, '')
  await call('start', name, plan)
}

async function start(name: Name): Promise<void> {
  await launch(name)
  await until(() => /^(ready|putnext):/m.test(log(name)))
  expect(log(name)).toContain(`ready: ${name}, control port ${path(name, 'sock')}\n`)
}

const end = (name: Name, how: string): Promise<string> =>
  call('end', name, how).then(() => call('ended', name))

/** Runs guard-peer.py in a node's namespace. */
function peer(name: Name, mode: 'idle' | 'knock') {
  const words = ['netns', 'exec', netns(name), 'python3', here('guard-peer.py'), mode, '7', ADDRESS]
  const program = execFile('ip', words)
  peers.push(program)
  let output = ''
  program.stdout!.on('data', data => (output += data))
  return {
    opened: () => until(() => output.includes('open')),
    result: once(program, 'close').then(() => output.trim().split('\n').at(-1)),
  }
}
const knock = (name: Name): Promise<string | undefined> => peer(name, 'knock').result

/** Sends a request by hand, and collects the bytes of its response. */
function request(name: Name, head: string) {
  const socket = connect(path(name, 'sock')).on('error', () => {})
  const seen = { text: '', closed: once(socket, 'close').catch(() => {}), socket }
  socket.on('data', data => (seen.text += data)).write(`${head} HTTP/1.1\r\nhost: node\r\n\r\n`)
  return seen
}

describe.skipIf(reason !== '')(titleWithSkipReason('nodes that share a process', reason), () => {
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-shared-'))
    for (const name of NAMES) createNamespace(shim!, netns(name))
    ip(
      'e',
      'link add k0 up type veth peer name l0',
      'link set l0 arp off up',
      `address add ${KERNEL}/24 dev k0`,
    )
    child = fork(here('shared-nodes-process.mjs'), {
      execArgv: ['--expose-gc'],
      env: { ...process.env, PUTNEXT_LAB: MARK },
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    })
    await Promise.all(NAMES.map(start))
  })

  afterAll(async () => {
    for (const one of [child, ...peers]) one.kill('SIGKILL')
    for (const name of NAMES) deleteNamespace(shim!, netns(name))
    rmSync(directory, { recursive: true, force: true })
    await until(() => markedProcesses(MARK).every(one => guardedPid(one) === null), 'the end of the guards')
  })

  it('each serves its own namespace, and says that it shares', async () => {
    for (const name of NAMES) {
      expect(await knock(name)).toBe('ok')
      const hosts = { kernel: [KERNEL] }
      expect(await client(name).status()).toMatchObject({ name, pid: child.pid, nodesInProcess: 3, hosts })
      expect(log(name)).toMatch(new RegExp(`^\\S+Z info node.started: ${name}: 1 link$`, 'm'))
    }
  })

  it('refuses what needs a process of its own, and opens a new link in its namespace', async () => {
    const a = client('a')
    const tunnel = { name: 'wg0', driver: 'wireguard', file: 'wg0.conf' }
    for (const ask of [
      () => a.change({ op: 'load', file: path('a', 'mjs') }),
      () => a.change({ op: 'reload', file: path('a', 'mjs') }),
      () => a.json('POST', '/inspector', { path: path('a', 'inspector') }),
      () => a.configure(configOf('a', { links: [TUN, tunnel] }), []),
      () => a.configure(configOf('a', { links: [{ ...TUN, modules: ['./mine.mjs'] }] }), ['l0']),
    ])
      await expect(ask()).rejects.toMatchObject({
        code: 'ERR_NOT_SUPPORTED',
        hint: expect.stringContaining('ownProcess: true'),
      })
    await a.configure(configOf('a', { links: [TUN, { name: 'more', driver: 'tun' }] }), [])
    expect(ip('a', 'link show')).toContain('more:')
    await a.configure(configOf('a'), [])
    expect(ip('a', 'link show')).not.toContain('more:')
  })

  it.each(['a', 'e'] as const)(
    '%s: a pause holds back its packets and answers, and no others',
    async name => {
      const watch = request(name, 'GET /watch')
      await until(() => watch.text.includes('\r\n\r\n'))
      await call('pause', name)
      await client('b').status()
      watch.text = ''
      const status = request(name, 'GET /status')
      let answer: string | undefined
      void knock(name).then(result => (answer = result))
      const sockets = (): string =>
        execFileSync('ip', ['netns', 'exec', netns(name), 'cat', '/proc/net/tcp']).toString()
      // A SYN that has been sent again.
      await until(() => /:0007 02 \S+ \S+ 0*[1-9]/.test(sockets()) || answer !== undefined)
      expect(await knock('b')).toBe('ok')
      expect([answer, status.text, watch.text]).toEqual([undefined, '', ''])
      await call('resume', name)
      await until(() => answer === 'ok' && status.text.includes('"links"') && watch.text !== '')
      expect((await client(name).verdict()).deviations).toEqual([])
      for (const { socket } of [watch, status]) socket.destroy()
    },
  )

  it.each(['a', 'e'] as const)('%s: a kill resets its peers, also during a pause', async name => {
    const [idle, other] = [peer(name, 'idle'), peer('b', 'idle')]
    await Promise.all([idle.opened(), other.opened()])
    const events = request(name, 'GET /events?follow=1')
    await until(() => events.text !== '')
    if (name === 'e') await call('pause', name)
    const before = log(name)
    expect(await end(name, 'kill')).toBe('signal SIGKILL')
    await events.closed
    expect(await idle.result).toBe('ECONNRESET')
    expect(await knock(name)).toBe('ECONNREFUSED')
    expect(log(name)).toBe(before)
    expect(await Promise.race([other.result, knock('b')])).toBe('ok')
    await start(name)
    expect(await knock(name)).toBe('ok')
  })

  it('a kill without a free descriptor logs that it resets no peer, and leaves no device', async () => {
    const prlimit = (...words: string[]): string =>
      execFileSync('prlimit', [`--pid=${child.pid}`, ...words], { encoding: 'utf8' }).trim()
    const before = prlimit('--nofile', '--output=SOFT', '--noheadings')
    // Polling needs no free descriptor, and each one that the node closes is above the limit.
    prlimit('--nofile=3:')
    await end('a', 'kill').finally(() => prlimit(`--nofile=${before}:`))
    expect(log('a')).toMatch(/warn node.no-guard: .*too many open files/)
    expect(ip('a', 'link show')).not.toContain('l0')
    await start('a')
  })

  it('the device of a killed node goes when its namespace is replaced by one of the same name', async () => {
    const old = openSync(netnsPath(netns('a')), 'r')
    const args = [`--net=/proc/${process.pid}/fd/${old}`, 'cat', '/proc/net/dev']
    const hasDevice = (): boolean => execFileSync('nsenter', args).includes('l0:')
    try {
      await end('a', 'kill')
      // An answer shows that the guard runs.
      expect([await knock('a'), hasDevice()]).toEqual(['ECONNREFUSED', true])
      deleteNamespace(shim!, netns('a'))
      createNamespace(shim!, netns('a'))
      await until(() => !hasDevice(), 'the removal of the device')
    } finally {
      closeSync(old)
    }
    await start('a')
  })

  it('a power-off takes the device away, and tells no peer', async () => {
    await peer('a', 'idle').opened()
    expect(await end('a', 'power-off')).toBe('signal SIGKILL')
    expect(ip('a', 'link show')).not.toContain('l0')
    const sockets = execFileSync('ip', ['netns', 'exec', netns('a'), 'cat', '/proc/net/tcp']).toString()
    expect(sockets).toContain(':0007 01 ')
    await start('a')
  })

  it('a shutdown and a refused start end one node, and its log says how', async () => {
    await client('a').shutdown()
    expect(await call('ended', 'a')).toBe('exit code 0')
    expect(log('a')).toMatch(/node.closed: a\na ended: the arena is whole\n$/)
    expect(existsSync(path('a', 'sock'))).toBe(false)
    await launch('a', { services: { echo: { kernel: true } } })
    expect(await call('ended', 'a')).toBe('exit code 1')
    expect(log('a')).toMatch(/^putnext: a shares .* its service echo uses the kernel's sockets\n {2}hint: /)
    await launch('a')
    expect(await end('a', 'kill')).toBe('signal SIGKILL')
    await start('a')
  })

  it("returns the pages of an ended node's arena to the kernel", async () => {
    expect(await knock('a')).toBe('ok')
    expect(await call('stopAndLook', 'a')).toEqual([true, false])
    await start('a')
  })

  it('restarts leak nothing', async () => {
    type Usage = Record<'descriptors' | 'listeners' | 'heapUsed' | 'external', number>
    const restart = async (times: number): Promise<Usage> => {
      for (let i = 0; i < times; i++) {
        // A kill starts the guard's program, which costs more than all the rest.
        await end('a', i === 1 ? 'kill' : i % 2 === 0 ? 'stop' : 'power-off')
        await start('a')
        await client('a').status()
      }
      return call('usage')
    }
    const [before, after] = [await restart(6), await restart(40)]
    expect(after.listeners).toBe(before.listeners)
    expect(after.descriptors).toBeLessThan(before.descriptors + 10)
    // A dead node that stayed reachable would hold over 200 kB, and its arena.
    expect(after.heapUsed - before.heapUsed).toBeLessThan(40 * 75_000)
    expect(after.external - before.external).toBeLessThan(2 ** 31 + 2 ** 24)
  })

  it('an uncaught error ends the process, stands in every log, and resets all peers', async () => {
    const waiting = NAMES.map(name => peer(name, 'idle'))
    await Promise.all(waiting.map(one => one.opened()))
    void call('throw', 'out of the blue')
    expect((await once(child, 'exit'))[0]).toBe(1)
    for (const name of NAMES)
      expect(log(name)).toMatch(/an uncaught error ended the shared process.*out of the blue/)
    for (const { result } of waiting) expect(await result).toBe('ECONNRESET')
  })
})
