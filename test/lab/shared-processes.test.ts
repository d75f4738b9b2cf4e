/** Labs whose stacks share processes, as a kernel's TCP sees them. The cases of a group share one lab, in order. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import type { LabStatus } from '../../src/lab/inspect/status.ts'
import { unresponsiveNodeText } from '../../src/lab/inspect/unresponsive.ts'
import { continueNode, pauseNode } from '../../src/lab/netns/node-faults.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { isAlive } from '../../src/lab/state/marks.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { namespaceOf } from '../../src/stack/host/namespace.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { connectInside } from '../support/connect-inside.ts'
import { eventually } from '../support/eventually.ts'
import { until } from '../support/until.ts'
import { hostState, NO_STATE, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const reason = missing('shim', 'namespaces', 'tun') || (existsSync(CLI) ? '' : 'dist is not built')
const NAME = 'pnshared'
const ECHO = { services: ['echo'] }
const MODULE = `import { definePacketModule } from 'putnext/packet'
export default definePacketModule({ name: 'pass', open: () => null, up() {} })`
/** It fails at the first packet with data, in the way that its options say. */
const FAULTY = `import { definePacketModule } from 'putnext/packet'
const ways = {
  timer: () => setInterval(() => { throw new Error('in a timer') }, 10),
  promise: async () => { await null; throw new Error('in a promise') },
  text: () => setTimeout(() => { throw 'without a trace' }),
  loop() { for (;;); },
  exit: () => process.exit(3),
}
export default definePacketModule({
  name: 'faulty',
  open: options => ({ way: options.text('way') }),
  up(packet, state) {
    if (packet.size < 500) return
    console.log('way', state.way)
    ways[state.way]?.()
  },
})`
const ECHO_PORT = 7

let state = NO_STATE
const labs = (): string => `${state.path}/s`
const running = (): RunningLab => new RunningLab(FEATURES, NAME, shim!, labs())

function tryLab(line: string, command = 'lab'): { code: number | null; stdout: string; stderr: string } {
  const env = { ...process.env, PUTNEXT_STATE_DIR: labs() }
  const words = [CLI, command, ...line.split(' ')]
  const { status, ...rest } = spawnSync(process.execPath, words, { cwd: state.path, env, encoding: 'utf8' })
  return { code: status, ...rest }
}

function lab(line: string): string {
  const { code, stdout, stderr } = tryLab(line)
  expect(code, `lab ${line}\n${stdout}${stderr}`).toBe(0)
  return stdout + stderr
}

/** Writes a lab in which every node has a link to the kernel host `h`. */
function writeLab(nodes: Record<string, object>, keys: object): void {
  const links = Object.keys(nodes).map(node => `${node} -- h`)
  const file = { version: 1, name: NAME, nodes: { ...nodes, h: { kind: 'linux' } }, links, ...keys }
  writeFileSync(`${state.path}/lab.yaml`, JSON.stringify(file))
}

function status(): LabStatus & { readonly node: Record<string, LabStatus['nodes'][number]> } {
  const found: LabStatus = JSON.parse(tryLab(`status ${NAME} --json`).stdout).result.labs[0]
  return { ...found, node: Object.fromEntries(found.nodes.map(node => [node.name, node])) }
}

const pidOf = (node: string): number => running().process(node)!.pid

function expectNothingLeft(): void {
  expect(hostState(shim!, NAME, labs())).toEqual({ namespaces: [], links: [], processes: [], files: [] })
}

/** A connection from `h` to a node's echo service. */
class Peer {
  static readonly all: Peer[] = []
  received = ''
  /** The error's code, or `closed`; null while the connection lasts. */
  end: string | null = null
  readonly socket: Socket

  private constructor(node: string) {
    const address = running().node(node).addresses[0]!.split('/')[0]!
    this.socket = connectInside(shim!, `${NAME}-h`, address, ECHO_PORT)
      .on('data', bytes => (this.received += bytes))
      .on('error', (error: NodeJS.ErrnoException) => (this.end ??= error.code!))
      .on('close', () => (this.end ??= 'closed'))
    Peer.all.push(this)
  }

  static async of(node: string): Promise<Peer> {
    const peer = new Peer(node)
    await once(peer.socket, 'connect')
    await peer.echo()
    return peer
  }

  async echo(): Promise<void> {
    const wanted = `${this.received}x`
    this.socket.write('x')
    await until(() => this.received === wanted || this.end !== null, 'the echo')
    expect(this.end).toBeNull()
  }

  async ended(): Promise<string> {
    await until(() => this.end !== null, 'the end of the connection')
    return this.end!
  }
}

/** `a` and `c` share a process. */
function faultCases(): void {
  it('pauses one node, which has stopped answering when the call returns', async () => {
    const [paused, neighbour] = [await Peer.of('a'), await Peer.of('c')]
    pauseNode(running(), 'a')
    paused.socket.write('late')
    await neighbour.echo()
    expect(status().node).toMatchObject({ a: { state: 'paused' }, c: { state: 'running', healthy: true } })
    await neighbour.echo()
    expect(paused.received).toBe('x')
    continueNode(running(), 'a')
    await eventually(() => paused.received).toBe('xlate')
  })

  it('resets the connections of a killed node, and none of a node that is powered off', async () => {
    const pid = pidOf('a')
    const [killed, silent, neighbour] = [await Peer.of('a'), await Peer.of('b'), await Peer.of('c')]
    lab('fault power-off b')
    lab('fault kill a')
    expect(await killed.ended()).toBe('ECONNRESET')
    expect(status().node).toMatchObject({ a: { state: 'stopped', pid: null }, b: { state: 'stopped' } })
    await neighbour.echo()
    expect(silent.end).toBeNull()
    lab('fault reset')
    for (const node of ['a', 'b']) await Peer.of(node)
    await neighbour.echo()
    expect(pidOf('a')).toBe(pid)
  })
}

function lifeCases(): void {
  it('stops a paused node in order, and keeps the verdict of each life', async () => {
    const neighbour = await Peer.of('c')
    for (const fault of ['pause', 'stop', 'start']) lab(`fault ${fault} a`)
    expect(lab('logs a')).toMatch(
      /process.ended: signal SIGKILL\n.*arena is whole\n.*process.ended: exit code 0\n/s,
    )
    await neighbour.echo()
    lab('fault restart a')
    const unread = status().verdict!.deviations.filter(({ place }) => place.startsWith('verdict'))
    expect(unread).toEqual([])
  })

  it('reports all nodes of a frozen process, and refuses to kill one of them', async () => {
    process.kill(pidOf('a'), 'SIGSTOP')
    const frozen = { state: 'paused', problem: expect.stringContaining('stopped by a signal') }
    await eventually(() => status().node).toMatchObject({ a: frozen, b: { healthy: true }, c: frozen })
    expect(tryLab('fault kill a')).toMatchObject({ code: 1, stderr: expect.stringContaining('kill -CONT') })
    lab('fault reset')
    await Peer.of('a')
  })

  it('reports all nodes of a killed process, resets their connections, and starts them again', async () => {
    const [first, second, other] = [await Peer.of('a'), await Peer.of('c'), await Peer.of('b')]
    process.kill(pidOf('a'), 'SIGKILL')
    expect([await first.ended(), await second.ended()]).toEqual(['ECONNRESET', 'ECONNRESET'])
    const dead = {
      state: 'dead',
      ended: { signal: 'SIGKILL' },
      problem: expect.stringContaining('shared process'),
    }
    expect(status()).toMatchObject({ condition: 'damaged', node: { a: dead, b: { healthy: true }, c: dead } })
    expect(lab('logs c')).toMatch(/process.ended: signal SIGKILL\n$/)
    for (const node of ['a', 'c']) {
      lab(`fault start ${node}`)
      await Peer.of(node)
    }
    expect(pidOf('c')).toBe(pidOf('a'))
    await other.echo()
  })

  it('refuses to capture to a pipe, which would block the neighbours', async () => {
    const file = `${state.path}/pipe`
    spawnSync('mkfifo', [file])
    const client = new ControlClient(running().directory.socket('a'))
    await expect(client.json('POST', '/capture/start', { file })).rejects.toThrow('"ownProcess: true"')
    await Peer.of('c')
  })

  it('removes the devices on SIGTERM for a process, and starts its node again', async () => {
    const record = running().process('b')!
    process.kill(record.pid, 'SIGTERM')
    await until(() => !isAlive(record))
    expect(running().links('b', control => control.list().map(({ name }) => name))).toEqual(['lo'])
    lab('fault start b')
    await Peer.of('b')
  })
}

describe.skipIf(reason !== '')(titleWithSkipReason('shared processes', reason), () => {
  beforeAll(() => {
    state = temporaryState()
    writeFileSync(`${state.path}/pass.mjs`, MODULE)
  })
  afterAll(() => {
    for (const { socket } of Peer.all) socket.destroy()
    tryLab('prune --all')
    state.remove()
  })

  describe('in a mixed lab', () => {
    const nodes = { a: ECHO, b: ECHO, c: ECHO, mine: { modules: ['./pass.mjs'] } }

    it('shows the process of each node, and the reason for an own one', () => {
      writeLab(nodes, { shareProcesses: 2 })
      expect(lab('up lab.yaml')).toMatch(
        /3 nodes in 2 shared processes, and 1 in a process each.*'use shared', or set "shareModules: true"/s,
      )
      const { a, b, c, mine } = status().node
      expect([a, c]).toMatchObject([{ sharesProcess: true }, { sharesProcess: true, pid: a!.pid }])
      expect(new Set([a!.pid, b!.pid, mine!.pid]).size).toBe(3)
      expect(mine).toMatchObject({
        healthy: true,
        ownProcess: `its file ${state.path}/pass.mjs does not begin with 'use shared'`,
      })
      expect(lab('status')).toMatch(
        /\d \(shared\).*^mine: own process, because its file \S+ does not begin/ms,
      )
      const devices = readFileSync(`/proc/${a!.pid}/net/dev`, 'utf8')
      expect(devices).not.toMatch(/self|eth0/)
      expect(namespaceOf(a!.pid!)).not.toBe(namespaceOf(process.pid))
    })

    faultCases()
    lifeCases()

    it('moves and removes nodes without touching their neighbours, and ends an empty process', async () => {
      const [stays, emptied] = [await Peer.of('c'), running().process('b')!]
      writeLab({ a: { ...ECHO, ownProcess: true }, c: ECHO }, { shareProcesses: 2 })
      lab('up --reconfigure lab.yaml')
      await stays.echo()
      await Peer.of('a')
      expect(status().node['a']).toMatchObject({ ownProcess: 'it has "ownProcess: true"' })
      expect(isAlive(emptied)).toBe(false)
    })

    it('leaves nothing after the death of a process and lab prune', async () => {
      const record = running().process('c')!
      process.kill(record.pid, 'SIGKILL')
      await until(() => !isAlive(record))
      expect(lab('prune')).toContain('damaged')
      expectNothingLeft()
    })
  })

  describe('in an Ethernet lab', () => {
    it('comes up', () => {
      writeLab({ a: ECHO, b: ECHO, c: ECHO }, { ethernet: true, shareProcesses: 2 })
      expect(lab('up lab.yaml')).toContain('3 nodes in 2 shared processes\n')
    })

    faultCases()

    it('leaves nothing after lab down, also of a paused and a killed node', () => {
      for (const line of ['fault pause a', 'fault kill c', `down ${NAME}`]) lab(line)
      expectNothingLeft()
    })
  })

  it('reports a saturated process, also after a change has removed the node that spoke for it', () => {
    const pair = { b: { services: ['iperf'] }, c: { services: ['iperf'] } }
    const saturated = (): unknown[] =>
      status().verdict!.deviations.flatMap(({ kind, place, node }) =>
        place === 'shared process' ? [kind, node] : [],
      )
    writeLab({ a: ECHO, ...pair }, { shareProcesses: 1 })
    lab('up lab.yaml')
    const env = { ...process.env, PUTNEXT_STATE_DIR: labs() }
    // The first second after a start does not count, and a report needs 0.9 s more.
    execFileSync(process.execPath, [CLI, 'iperf', `${NAME}/b`, '-c', 'c', '-t', '3s'], { env, stdio: 'pipe' })
    expect(saturated()).toEqual(['cpu', 'a'])
    writeLab(pair, { shareProcesses: 1 })
    lab('up --reconfigure lab.yaml')
    expect(saturated().slice(0, 2)).toEqual(['cpu', 'a'])
    lab(`down ${NAME}`)
  })

  it('with shareModules, gives each failure of a module to the node that it ran for', async () => {
    const ways = ['none', 'timer', 'promise', 'text', 'exit', 'loop']
    const nodes = ways.map(way => [way, { ...ECHO, modules: [{ './faulty.mjs': { way } }] }])
    const log = (node: string): string => readFileSync(running().directory.log(node), 'utf8')
    const provoke = async (node: string) => (await Peer.of(node)).socket.write('x'.repeat(500))
    writeFileSync(`${state.path}/faulty.mjs`, FAULTY)
    writeLab(Object.fromEntries(nodes), { shareProcesses: 1, shareModules: true })
    expect(lab('up lab.yaml')).toContain('6 nodes in 1 shared process\n')
    for (const node of ways.slice(0, -1)) await provoke(node)
    await eventually(() => log('timer')).toMatch(/way timer.*module-fault.*in a timer.*faulty.mjs:3/s)
    await eventually(() => log('promise')).toMatch(/way promise.*module-fault.*in a promise.*faulty.mjs:4/s)
    await eventually(() => log('text')).toMatch(/module-fault.*without a trace/s)
    await eventually(() => log('exit')).toMatch(/ended the node: .*exit\(3\).*faulty.mjs:7.*exit code 1/s)
    const problem = (node: string) => status().nodes.find(({ name }) => name === node)!.problem
    await eventually(() => problem('exit')).toMatch(
      /exit\(3\).*, at \/\S+faulty.mjs:7; it ended with exit code 1/,
    )
    // The interval goes on throwing after the end of its node.
    lab('fault restart timer')
    await Peer.of('none')
    expect(log('none')).toContain('way none')
    expect(log('none') + log('loop')).not.toMatch(/error|way timer/)
    await provoke('loop')
    for (const node of ['loop', 'none'])
      await eventually(() => log(node)).toMatch(/stuck at \S+faulty.mjs:6 in the node \S*loop,/)
    expect(unresponsiveNodeText(running(), 'none')).toMatch(/stuck at \S+faulty.mjs:6 .*kill -KILL/)
    expect(tryLab('fault kill loop').stderr).toMatch(/takes no orders: .*faulty.mjs:6.*kill -KILL/s)
    lab(`down ${NAME}`)
    expectNothingLeft()
  })

  it("shares the files that say 'use shared', at the start and later, and runs no other file there", async () => {
    const write = (name: string, text: string): void => writeFileSync(`${state.path}/${name}.mjs`, text)
    const plumb = (line: string) => tryLab(`${NAME}/${line}`, 'plumb')
    const log = (node: string): string => readFileSync(running().directory.log(node), 'utf8')
    write('marked', `'use shared'\n${MODULE}`)
    write('late', `${MODULE}\n'use shared'`)
    write('faulty', `'use shared';${FAULTY}`)
    const nodes = { a: ECHO, b: { ...ECHO, modules: ['./marked.mjs'] }, c: { modules: ['./late.mjs'] } }
    writeLab(nodes, { shareProcesses: 1 })
    expect(lab('up lab.yaml')).toMatch(/2 nodes in 1 shared process.*late.mjs:3: 'use shared' has no effect/s)

    // The node began without a module, and still gets the blame.
    expect(plumb('a push eth0 ./faulty.mjs way=timer')).toMatchObject({ code: 0 })
    ;(await Peer.of('a')).socket.write('x'.repeat(500))
    await eventually(() => log('a')).toMatch(/way timer.*module-fault.*in a timer.*faulty.mjs:3/s)
    expect(plumb('b reload ./marked.mjs')).toMatchObject({ code: 0 })

    write('helper', '')
    write('importer', `'use shared'\nimport './helper.mjs'\n${MODULE}`)
    expect(plumb('b reload ./importer.mjs')).toMatchObject({ code: 0 })
    write('helper', 'export const fresh = 1')
    write('importer', `'use shared'\nimport { fresh } from './helper.mjs'\n${MODULE}`)
    expect(plumb('b reload ./importer.mjs')).toMatchObject({ code: 0, stderr: '' })

    write('marked', `console.log('has run')\n${MODULE}`)
    for (const line of ['b reload ./marked.mjs', 'a push eth0 ./marked.mjs'])
      expect(plumb(line).stderr).toMatch(
        /marked.mjs does not begin with 'use shared'.*begin the file with 'use shared'/s,
      )
    expect(log(running().summary().sharedLives.get('b')!.process.name)).not.toContain('has run')
    lab('fault restart b')
    expect(pidOf('b')).not.toBe(pidOf('a'))
    await Peer.of('b')
    lab(`down ${NAME}`)
  })

  it('rolls back on Ctrl-C while its shared nodes run, and leaves nothing', async () => {
    const h = { kind: 'linux', depends_on: { a: 'healthy' }, exec: ['touch up; sleep 600'] }
    writeLab({ a: ECHO }, { shareProcesses: 1, nodes: { a: ECHO, h } })
    const env = { ...process.env, PUTNEXT_STATE_DIR: labs() }
    const up = spawn(process.execPath, [CLI, 'lab', 'up', 'lab.yaml'], {
      cwd: state.path,
      env,
      stdio: 'ignore',
    })
    await until(() => existsSync(`${state.path}/up`) || up.exitCode !== null, 'the command of h').finally(
      () => up.kill('SIGINT'),
    )
    await eventually(() => up.exitCode).toBe(130)
    expectNothingLeft()
  })

  it('reports a node that cannot start with the end of its log, and leaves nothing', () => {
    writeLab({ a: ECHO, b: { services: { files: { directory: 'pass.mjs/none' } } } }, {})
    const { code, stderr } = tryLab('up --share-processes lab.yaml')
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/b has ended \(exit code 1\); its log ends:.*there is no directory/s),
    ])
    expectNothingLeft()
  })
})
