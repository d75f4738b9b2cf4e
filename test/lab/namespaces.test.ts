import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { measureRtts } from '../../src/lab/base/reach.ts'
import { pingAllPairs } from '../../src/lab/inspect/all-pairs.ts'
import { labStatus } from '../../src/lab/inspect/status.ts'
import { execInNode } from '../../src/lab/netns/exec.ts'
import { setLink, setPartition } from '../../src/lab/netns/link-faults.ts'
import { killNode, powerOffNode, restartNode } from '../../src/lab/netns/node-faults.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import { reconfigure } from '../../src/lab/netns/reconfigure.ts'
import { removeLab } from '../../src/lab/netns/remove.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { LabJournal } from '../../src/lab/state/journal.ts'
import { LabDirectory } from '../../src/lab/state/lab-directory.ts'
import {
  guardedPid,
  isAlive,
  labMark,
  MARK_VARIABLE,
  markedProcesses,
  recordOf,
} from '../../src/lab/state/marks.ts'
import type { Topology } from '../../src/lab/topology/topology.ts'
import { StackError } from '../../src/stack/base/errors.ts'
import {
  createNamespace,
  deleteNamespace,
  namespaceExists,
  netnsPath,
} from '../../src/stack/host/namespace.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { connectInside } from '../support/connect-inside.ts'
import { dropChosen } from '../support/drop-chosen.ts'
import { freePort } from '../support/free-port.ts'
import { repeats } from '../support/run-size.ts'
import { until } from '../support/until.ts'
import { type HostState, hostState, NO_STATE, run, temporaryState } from './host-state.ts'

const reason = missing('shim', 'namespaces', 'ip')
const noPing = run('ping', ['-V']).code === 0 ? '' : 'no ping'

/** Kernel hosts only: what the lab itself makes, without nodes. */
const TEXT = `version: 1
name: pnt
nodes:
  a: {kind: linux, exec: ["echo hello from $(cat /proc/sys/net/ipv4/ip_forward)"]}
  b: {kind: linux, congestion: reno}
  c: {kind: linux, depends_on: {a: healthy}}
  d: {kind: linux}
links:
  - a -- b
  - b -- c
  - {segment: office, members: ["a:lan", c, d], mtu: 1400}
`

describe.skipIf(reason !== '')(titleWithSkipReason('lab in namespaces, kernel hosts only', reason), () => {
  let state = NO_STATE
  let before: HostState
  const topology: Topology = parseLab('pnt.yaml', TEXT)
  const options = () => ({ shim: shim!, state: state.path })
  const lab = (): RunningLab => new RunningLab(FEATURES, 'pnt', shim!, state.path)

  beforeEach(() => {
    state = temporaryState()
    before = hostState(shim!, 'pnt', state.path)
  })
  afterEach(async () => {
    await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
    expect(hostState(shim!, 'pnt', state.path)).toEqual(before)
    state.remove()
  })

  const reaches = (from: string, to: string, seconds = 60): boolean =>
    run('ip', ['netns', 'exec', `pnt-${from}`, 'ping', '-c1', `-W${seconds}`, to]).code === 0
  /** A kernel host whose link comes up looks for duplicates of its IPv6 addresses before it uses them. */
  const reachesSoon = (from: string, to: string): boolean =>
    Array.from({ length: 60 }).some(() => reaches(from, to, 1))

  it('up is seen by ip netns, twice is a no-op that says so, down leaves nothing and may be repeated', async () => {
    const progress: string[] = []
    expect(await bringUp(FEATURES, topology, { ...options(), say: text => progress.push(text) })).toBe('up')
    expect(progress).toContainEqual(expect.stringMatching(/^made 5 namespaces and /))
    const made = ['pnt-a', 'pnt-b', 'pnt-c', 'pnt-d', 'pnt-fabric']
    expect(hostState(shim!, 'pnt', state.path).namespaces).toEqual(made)
    expect(run('ip', ['netns']).text).toContain('pnt-a')
    expect(await bringUp(FEATURES, topology, options())).toBe('already')
    const other = parseLab('pnt.yaml', TEXT.replace('1400', '1500'))
    await expect(bringUp(FEATURES, other, options())).rejects.toMatchObject({ code: 'ERR_ALREADY' })
    const directory = new LabDirectory('pnt', state.path)
    expect(await removeLab(FEATURES, directory, shim!)).toEqual({ processes: 0, namespaces: 5, foreign: [] })
    expect(await removeLab(FEATURES, directory, shim!)).toEqual({ processes: 0, namespaces: 0, foreign: [] })
    expect(hostState(shim!, 'pnt', state.path)).toEqual(before)
  })

  it.skipIf(noPing !== '')(
    titleWithSkipReason('every pair of hosts talks, both families, over links and the segment', noPing),
    async () => {
      await bringUp(FEATURES, topology, options())
      for (const from of topology.nodes)
        for (const to of topology.nodes)
          for (const address of to.addresses)
            expect([from.name, address, reaches(from.name, address.split('/')[0]!)]).toEqual([
              from.name,
              address,
              true,
            ])
    },
  )

  it('commands run with forwarding on, programs run in a namespace, the kernel has the TCP that was asked for', async () => {
    await bringUp(FEATURES, topology, options())
    expect(run('cat', [new LabDirectory('pnt', state.path).log('a')]).text).toBe('hello from 1\n')
    expect(await execInNode(lab(), 'b', ['sh', '-c', 'exit 7'], undefined, { stdio: 'ignore' })).toBe(7)
    const congestion = ['netns', 'exec', 'pnt-b', 'cat', '/proc/sys/net/ipv4/tcp_congestion_control']
    expect(run('ip', congestion).text).toBe('reno\n')
    await expect(
      execInNode(lab(), 'b', ['no-such-program'], undefined, { stdio: 'ignore' }),
    ).rejects.toMatchObject({
      code: 'ERR_NOT_FOUND',
    })
  })

  it('servers that overwrite their environment end with their node, and no process outside does', async () => {
    const server = (name: string): string =>
      `${name}: { kind: linux, exec: ["env -i sleep 300 & echo $! >${state.path}/pnt/${name}.pid"] }`
    const text = (...names: string[]): Topology =>
      parseLab('pnt.yaml', `version: 1\nname: pnt\nnodes: { ${names.map(server).join(', ')} }`)
    const bystander = spawn('sleep', ['300'], { env: {}, stdio: 'ignore' })
    try {
      await bringUp(FEATURES, text('a', 'b'), options())
      const [a, b] = ['a', 'b'].map(
        name => recordOf(Number(readFileSync(join(state.path, 'pnt', `${name}.pid`), 'utf8')))!,
      )
      expect([a!, b!].map(isAlive)).toEqual([true, true])
      expect(await reconfigure(FEATURES, text('a'), options())).toBe('changed')
      expect([a!, b!].map(isAlive)).toEqual([true, false])
      expect(await removeLab(FEATURES, new LabDirectory('pnt', state.path), shim!)).toMatchObject({
        processes: 1,
      })
      expect(isAlive(a!)).toBe(false)
      expect(isAlive(recordOf(bystander.pid!)!)).toBe(true)
    } finally {
      bystander.kill()
    }
  })

  it('a node knows its own name and those of the others', async () => {
    await bringUp(FEATURES, topology, options())
    const told = join(state.path, 'pnt', 'told')
    const script = `{ hostname; getent ahostsv4 c | head -1; getent ahostsv6 a.pnt | head -1; } >${told}`
    expect(await execInNode(lab(), 'b', ['sh', '-c', script], undefined, { stdio: 'ignore' })).toBe(0)
    const lines = readFileSync(told, 'utf8').split(/\s+/)
    expect([lines[0], lines[1], lines[4]]).toEqual(['b', '10.77.3.2', 'fd77:1::2'])
  })

  it('all pairs ask each other: kernel hosts and stacks', async () => {
    const text = 'version: 1\nname: pnt\nnodes: { a: , b: , c: { kind: linux } }\nlinks: [a -- b, b -- c]'
    await bringUp(FEATURES, parseLab('pnt.yaml', text), options())
    const results = await pingAllPairs(lab())
    expect(results).toHaveLength(12)
    expect(results.filter(({ isReached }) => !isReached)).toEqual([])
    expect(results.every(({ milliseconds }) => milliseconds !== null)).toBe(true)
    setLink(lab(), 'a--b', 'down')
    const lost = (await pingAllPairs(lab())).filter(({ isReached }) => !isReached)
    expect(lost.every(({ from, to }) => [from, to].includes('a')) && lost.length).toBe(8)
  })

  it('all pairs ask again over a link that loses pings, and nobody asks a node that does not run', async () => {
    const firstPings = dropChosen('packet.icmpType === (packet.family === 4 ? 8 : 128)', [1])
    const text = `version: 1\nname: pnt\nnodes: { a: , b: , c: }
links: [{ endpoints: [a, b], modules: [${firstPings}] }, b -- c]`
    await bringUp(FEATURES, parseLab('pnt.yaml', text), options())
    const results = await pingAllPairs(lab())
    expect(results.filter(({ isReached }) => !isReached)).toEqual([])
    const overLink = results.filter(({ from, to }) => [from, to].includes('a'))
    expect(overLink.map(({ lost }) => lost > 0)).toEqual(Array(8).fill(true))
    await killNode(lab(), 'c')
    const missing = (await pingAllPairs(lab())).filter(({ isReached }) => !isReached)
    expect(missing.map(({ stopped, lost }) => [stopped, lost])).toEqual(Array(8).fill(['c', 0]))
  })

  it('a killed node resets idle connections and refuses new ones; one that lost its power says nothing', async () => {
    const text = 'version: 1\nname: pnt\nnodes: { a: { services: [echo] }, b: }\nlinks: [a -- b]'
    await bringUp(FEATURES, parseLab('pnt.yaml', text), options())
    const guards = (): number => markedProcesses(lab().context.site.mark).filter(guardedPid).length
    const open = (): Socket => connectInside(shim!, 'pnt-b', '10.77.1.2', 7)
    const failure = async (socket: Socket): Promise<unknown> => (await once(socket, 'error'))[0].code
    const idle = open()
    idle.write('x')
    await once(idle, 'data')
    const reset = failure(idle)
    await killNode(lab(), 'a')
    expect(await reset).toBe('ECONNRESET')
    expect(await failure(open())).toBe('ECONNREFUSED')
    await restartNode(lab(), 'a')
    await until(() => guards() === 2)
    await powerOffNode(lab(), 'a')
    expect(guards()).toBe(1)
    // Taking the lab down has to end a guard that answers, too.
    await killNode(lab(), 'b')
  })

  it('--reconfigure starts only nodes again that have changed', async () => {
    const text = (services: string, impair: string, more = ''): Topology =>
      parseLab(
        'pnt.yaml',
        `version: 1\nname: pnt\nnodes: { a: { services: [${services}] }, b: ${more} }\nlinks: [{ endpoints: [a, b], impair: { delay: ${impair} } }]`,
      )
    const pids = (): number[] => ['a', 'b'].map(name => lab().process(name)!.pid)
    await bringUp(FEATURES, text('echo', '1ms'), options())
    const before = pids()
    expect(await reconfigure(FEATURES, text('echo', '1ms'), options())).toBe('already')
    expect(await reconfigure(FEATURES, text('echo', '7ms'), options())).toBe('changed')
    expect(pids()).toEqual(before)
    expect((await labStatus(lab())).links[0]!.impair).toEqual({ delay: '7ms' })
    expect(await reconfigure(FEATURES, text('echo, discard', '7ms'), options())).toBe('changed')
    const after = pids()
    expect([after[0] === before[0], after[1] === before[1]]).toEqual([false, true])
    expect(await reconfigure(FEATURES, text('echo', '7ms', ', c: { kind: linux }'), options())).toBe(
      'changed',
    )
    expect((await labStatus(lab())).nodes).toHaveLength(3)
  })

  it('a port of the host leads to a server on a node, also after that was killed', async ({ skip }) => {
    const port = await freePort()
    const ask = async (host = '127.0.0.1'): Promise<string> => {
      const socket = connect(port, host)
      socket.write('hello')
      const [data] = await once(socket, 'data')
      socket.destroy()
      return `${data}`
    }
    const text = `version: 1\nname: pnt\nnodes: { a: { services: [echo], ports: [${port}:7] } }\nlinks: []`
    await bringUp(FEATURES, parseLab('pnt.yaml', text), options())
    expect(await ask()).toBe('hello')
    const hasIpv6 = missing('::1') === ''
    if (hasIpv6) expect(await ask('::1')).toBe('hello')
    await killNode(lab(), 'a')
    await restartNode(lab(), 'a')
    expect(await ask()).toBe('hello')
    skip(!hasIpv6, missing('::1'))
  })

  it("ip-netns(8): a program sees the node's devices in /sys, and the files of /etc/netns/NAME in /etc", async () => {
    const files = '/etc/netns/pnt-b'
    mkdirSync(files, { recursive: true })
    try {
      writeFileSync(`${files}/hostname`, 'b of pnt\n')
      await bringUp(FEATURES, topology, options())
      const told = join(state.path, 'pnt', 'told')
      const script = `{ ls /sys/class/net; cat /etc/hostname; } >${told}`
      expect(await execInNode(lab(), 'b', ['sh', '-c', script], undefined, { stdio: 'ignore' })).toBe(0)
      expect(readFileSync(told, 'utf8')).toBe('eth0\neth1\nlo\nb of pnt\n')
    } finally {
      rmSync(files, { recursive: true })
    }
  })

  it.skipIf(noPing !== '')(
    titleWithSkipReason('links are cut and joined, groups parted and healed', noPing),
    async () => {
      await bringUp(FEATURES, topology, options())
      setLink(lab(), 'a--b', 'down')
      expect(reaches('a', '10.77.2.2', 1)).toBe(false)
      expect((await labStatus(lab())).links[0]!.state).toBe('down')
      setLink(lab(), 'b--a', 'up')
      expect(reaches('a', '10.77.2.2')).toBe(true)
      expect(reachesSoon('a', 'fd77:2::2')).toBe(true)
      setPartition(lab(), [['a', 'b'], ['c']])
      expect(reaches('a', '10.77.2.2')).toBe(true)
      expect(reaches('c', '10.77.4.2', 1)).toBe(false)
      expect(reaches('b', '10.77.3.2', 1)).toBe(false)
      expect(() => setPartition(lab(), [['a'], ['a']])).toThrow('two groups')
      setPartition(lab(), null)
      for (const address of ['10.77.2.2', '10.77.3.2', 'fd77:4::2'])
        expect(reachesSoon('a', address)).toBe(true)
    },
  )

  it('a command that fails takes all back, and says which and why', async () => {
    const bad = parseLab('pnt.yaml', TEXT.replace('echo hello', 'echo no such luck; exit 3; echo'))
    const error = await bringUp(FEATURES, bad, options()).then(
      () => null,
      (caught: unknown) => caught as StackError,
    )
    expect(error).toBeInstanceOf(StackError)
    expect(error!.message).toContain('exit code 3')
    expect(error!.message).toContain('no such luck')
    expect(hostState(shim!, 'pnt', state.path)).toEqual(before)
  })

  it('an interrupt takes all back', async () => {
    const controller = new AbortController()
    const reasonGiven = new Error('enough')
    let entries = 0
    const promise = bringUp(FEATURES, topology, {
      ...options(),
      signal: controller.signal,
      onJournal: () => {
        if (++entries === 6) controller.abort(reasonGiven)
      },
    })
    await expect(promise).rejects.toBe(reasonGiven)
    expect(hostState(shim!, 'pnt', state.path)).toEqual(before)
  })

  it("a namespace of somebody else's with a name of ours is refused, and still there afterwards", async () => {
    createNamespace(shim!, 'pnt-c')
    try {
      await expect(bringUp(FEATURES, topology, options())).rejects.toMatchObject({ code: 'ERR_ALREADY' })
      expect(namespaceExists('pnt-c')).toBe(true)
      expect(hostState(shim!, 'pnt', state.path).namespaces).toEqual(['pnt-c'])
    } finally {
      deleteNamespace(shim!, 'pnt-c')
    }
  })

  it("prune leaves whole labs alone, and namespaces that were made anew under a lab's name", async () => {
    await bringUp(FEATURES, topology, options())
    expect(await pruneLabs(FEATURES, options())).toMatchObject([
      { name: 'pnt', condition: 'whole', removal: null },
    ])
    deleteNamespace(shim!, 'pnt-d')
    createNamespace(shim!, 'pnt-d')
    run('ip', ['netns', 'exec', 'pnt-d', 'ip', 'link', 'set', 'lo', 'up'])
    const [pruned] = await pruneLabs(FEATURES, { ...options(), all: true })
    expect(pruned!.removal).toMatchObject({ foreign: ['pnt-d'] })
    expect(hostState(shim!, 'pnt', state.path).namespaces).toEqual(['pnt-d'])
    deleteNamespace(shim!, 'pnt-d')
  })

  it('prune finds what was made between an entry of the journal and the mark: killed commands leave such things', async () => {
    const directory = new LabDirectory('pnt', state.path)
    const dead = { pid: process.pid, startTime: '1' }
    directory.claim({ kind: 'lab', name: 'pnt', id: 'killed', ...dead }, recordOf(process.pid)!)
    using journal = new LabJournal(directory.journal)
    for (const name of ['pnt-a', 'pnt-b']) journal.write({ kind: 'namespace', name })
    journal.write({ kind: 'process', node: 'a' })
    // Made, not marked; announced as a file, not made; started, not written down.
    createNamespace(shim!, 'pnt-a')
    writeFileSync(netnsPath('pnt-b'), '')
    const env = { ...process.env, [MARK_VARIABLE]: labMark('pnt', 'killed') }
    spawn('sleep', ['60'], { env, stdio: 'ignore', detached: true }).unref()
    expect(hostState(shim!, 'pnt', state.path)).toMatchObject({
      namespaces: ['pnt-a', 'pnt-b'],
      processes: [expect.any(String)],
    })
    const [pruned] = await pruneLabs(FEATURES, options())
    expect(pruned).toMatchObject({
      condition: 'half made',
      error: '',
      removal: { processes: 1, namespaces: 2, foreign: [] },
    })
    expect(hostState(shim!, 'pnt', state.path)).toEqual(before)
  })
})

const stackReason = missing('shim', 'namespaces', 'tun', 'ip')

describe.skipIf(stackReason !== '')(
  titleWithSkipReason('a long chain of nodes in namespaces', stackReason),
  () => {
    it('comes up whatever the machine has to do, and its ends reach each other', {
      timeout: 600_000,
    }, async () => {
      const state = temporaryState()
      const names = Array.from({ length: repeats(52) }, (_, i) => `n${i}`)
      const links = names.slice(1).map((name, i) => `${names[i]} -- ${name}`)
      const text = `version: 1\nname: pnchain\nnodes: {${names.map(name => `${name}: `).join(', ')}}\nlinks: [${links.join(', ')}]`
      const before = hostState(shim!, 'pnchain', state.path)
      const said: string[] = []
      try {
        const options = { shim: shim!, state: state.path, say: (line: string) => said.push(line) }
        expect(await bringUp(FEATURES, parseLab('chain.yaml', text), options)).toBe('up')
        expect(said).toContain(`${names.length} of ${names.length} nodes answer`)
        const lab = new RunningLab(FEATURES, 'pnchain', shim!, state.path)
        expect((await labStatus(lab)).nodes.filter(node => !node.healthy)).toEqual([])
        const far = [`10.77.${names.length}.2`, `fd77:${names.length.toString(16)}::2`]
        expect(await measureRtts(shim!, lab.namespacePath('n0'), far, 60_000)).not.toContain(null)
      } finally {
        await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
        expect(hostState(shim!, 'pnchain', state.path)).toEqual(before)
        state.remove()
      }
    })
  },
)
