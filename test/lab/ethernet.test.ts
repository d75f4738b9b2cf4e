/** Labs whose links join the stacks themselves: switches, routers, segments and kernel hosts. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { pingAllPairs } from '../../src/lab/inspect/all-pairs.ts'
import { labStatus } from '../../src/lab/inspect/status.ts'
import { controlAnswers } from '../../src/lab/netns/health.ts'
import { setLink } from '../../src/lab/netns/link-faults.ts'
import { clearImpairment, impairLink } from '../../src/lab/netns/live-impairments.ts'
import { killNode, restartNode } from '../../src/lab/netns/node-faults.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import { removeLab } from '../../src/lab/netns/remove.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp } from '../../src/lab/netns/up.ts'
import { cidrAddress } from '../../src/lab/topology/addressing.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { ETHERNET_LAB } from '../support/lab/ethernet-lab.ts'
import { seededBytes } from '../support/seed.ts'
import { until } from '../support/until.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const isBuilt = existsSync(CLI)
const reason = [missing('shim', 'packet', 'namespaces', 'tun', 'ip'), isBuilt ? '' : 'dist is not built']
  .filter(Boolean)
  .join(', ')

/** Nodes that somebody does not reach, or that do not reach somebody. */
async function unreached(lab: RunningLab): Promise<string[]> {
  const lost = (await pingAllPairs(lab)).filter(({ isReached }) => !isReached)
  return lost.map(({ from, to }) => `${from} ${to}`)
}

/** Frames of any kind that a switch has got by a link. */
async function framesIn(lab: RunningLab, at: string, link: string): Promise<number> {
  const port = lab.link(link).ends.find(({ node }) => node === at)!.interface
  const { network } = await new ControlClient(lab.directory.socket(at)).status()
  const { ports } = (network as { switch: { ports: { name: string; framesIn: number }[] } }).switch
  return ports.find(({ name }) => name === port)!.framesIn
}

/** Of each instance of a module. */
async function countersOf(lab: RunningLab, node: string, name: string): Promise<Record<string, number>[]> {
  const { streams } = await new ControlClient(lab.directory.socket(node)).plumbing()
  return streams.flatMap(({ instances }) =>
    instances.flatMap(({ module, counters }) =>
      module === name ? [counters as Record<string, number>] : [],
    ),
  )
}

/** Pings `to` from the node a while tcpdump runs on its interface: both directions take the device, and memory afterwards. */
async function captureLargeFrames(lab: RunningLab, to: string): Promise<void> {
  const asking = new ControlClient(lab.directory.socket('a'))
  /** Pings once. @returns how many frames a and r have sent in memory */
  const ping = async (): Promise<number[]> => {
    for await (const _ of asking.ping({ address: to, count: 1, bytes: 8_000 }));
    const counters = await Promise.all(['a', 'r'].map(node => countersOf(lab, node, 'bypass')))
    return counters.map(([first]) => first!['frames-out']!)
  }
  const args = ['netns', 'exec', 'pxm-a', 'tcpdump', '-nl', '--immediate-mode', '-i', 'eth0', 'icmp']
  const tcpdump = spawn('ip', args, { stdio: ['ignore', 'pipe', 'ignore'] })
  const ended = once(tcpdump, 'close')
  let seen = ''
  tcpdump.stdout.on('data', text => (seen += text))
  try {
    await until(async () => {
      await ping()
      return /echo request.* length 8008/.test(seen) && /echo reply.* length 8008/.test(seen)
    })
    expect(await ping()).toEqual(await ping())
  } finally {
    tcpdump.kill()
    await ended
  }
  const before = await ping()
  await until(async () => (await ping()).every((frames, i) => frames > before[i]!))
}

describe.skipIf(reason !== '')(titleWithSkipReason('a lab on Ethernet', reason), () => {
  let state = NO_STATE
  beforeEach(() => {
    state = temporaryState()
  })
  afterEach(async () => {
    await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
    state.remove()
  })

  it('all reach each other, over switches and through stacks that route', async () => {
    await bringUp(FEATURES, parseLab('pxe.yaml', ETHERNET_LAB), { shim: shim!, state: state.path })
    const lab = new RunningLab(FEATURES, 'pxe', shim!, state.path)
    const results = await pingAllPairs(lab)
    expect(results.filter(({ isReached }) => !isReached)).toEqual([])
    expect(results).toHaveLength(6 * 5 * 2)
    // Who is behind a switch is in the same subnet.
    const subnets = lab.topology.links.flatMap(({ ends }) =>
      ends.flatMap(({ addresses }) => addresses[0] ?? []),
    )
    expect(
      subnets.filter(address => address.startsWith('10.78.1.') || address.startsWith('10.78.2.')),
    ).toHaveLength(6)
    await impairLink(lab, 'r--far', { loss: '100%' })
    const lost = (await pingAllPairs(lab)).filter(({ isReached }) => !isReached)
    expect(lost.length).toBeGreaterThan(0)
    expect(lost.every(({ from, to }) => from === 'far' || to === 'far')).toBe(true)
  })

  it('nodes on a switch have the addresses of the file; their shells have those too', async () => {
    const text = `version: 1
name: pxc
ethernet: true
nodes:
  s1: { kind: switch }
  a: { addresses: [10.5.0.1/24] }
  b: { addresses: [10.5.0.2/24] }
  host: { kind: linux, addresses: [10.5.0.3/24] }
links: [a -- s1, b -- s1, host -- s1]`
    const said: string[] = []
    const say = (line: string): void => void said.push(line)
    await bringUp(FEATURES, parseLab('pxc.yaml', text), { shim: shim!, state: state.path, say })
    expect(said.join('\n')).toMatch(/b is healthy: process \d+ at eth0 10\.5\.0\.2$/m)
    expect(said.join('\n')).toMatch(/s1 is healthy: process \d+$/m)
    const results = await pingAllPairs(new RunningLab(FEATURES, 'pxc', shim!, state.path))
    expect(results.map(({ isReached }) => isReached)).toEqual(Array(6).fill(true))
    const told = (command: string): string =>
      run('env', [`PUTNEXT_STATE_DIR=${state.path}`, process.execPath, CLI, 'lab', command, 'pxc']).text
    expect(told('ping')).toContain('6 of 6 pings answered: each node pinged')
    expect(told('status')).toMatch(/a--s1 +up +a:eth0 10\.5\.0\.1, s1:eth0/)
    const exec = (script: string, words: string): { code: number; text: string } =>
      run('sh', [
        '-c',
        `${script} PUTNEXT_STATE_DIR=${state.path} "${process.execPath}" "${CLI}" lab exec ${words}`,
      ])
    const piped = exec("echo 'echo $((6 * 7)); exit 3' |", 'pxc/a 2>&1')
    expect(piped).toMatchObject({ code: 3, text: expect.stringMatching(/^42$/m) })
    expect(exec('', 'pxc/a -- ip -o address show self').text).toContain('inet 10.5.0.1/32')
    expect(exec('', 'pxc/s1 -- false 2>&1').text).toContain('s1 is a switch: programs have no network there')
    expect(exec('', 'pxc/host -- false 2>&1')).toEqual({ code: 1, text: '' })
    expect(exec('', 'pxc/a 2>&1 </dev/null').text).toContain('putnext lab exec pxc/a -- COMMAND')
  })

  it('an address that a node and a kernel host have: the later one goes without it, but for IPv4 of the kernel', async () => {
    const text = `version: 1
name: pxd
ethernet: true
nodes:
  a: { addresses: [10.5.0.1/24, 'fd05::1/64'] }
  host: { kind: linux, addresses: [10.5.0.2/24, 'fd05::2/64'] }
links: [a -- host]`
    await bringUp(FEATURES, parseLab('pxd.yaml', text), { shim: shim!, state: state.path })
    const lab = new RunningLab(FEATURES, 'pxd', shim!, state.path)
    const onHost = (...words: string[]): string => run('ip', ['-n', 'pxd-host', ...words]).text
    const add = (): void => {
      for (const address of ['10.5.0.1/24', 'fd05::1/64']) onHost('address', 'add', address, 'dev', 'eth0')
    }
    const events = async (name: string): Promise<string[]> =>
      (await new ControlClient(lab.directory.socket('a')).events()).flatMap(event =>
        event.name === name ? [event.text] : [],
      )
    const mac = /link\/ether (\S+)/.exec(onHost('link', 'show', 'dev', 'eth0'))![1]!

    // One question and one announcement early, then three questions and two announcements.
    await until(async () => (await countersOf(lab, 'a', 'ether'))[0]!['arp-requests-out']! > 6)
    add()
    await until(() => onHost('address', 'show', 'to', 'fd05::1').includes('dadfailed'))
    run('ip', ['netns', 'exec', 'pxd-host', 'ping', '-c', '1', '-W', '1', '-I', '10.5.0.1', '10.5.0.9'])
    await until(async () => (await events('ether.conflict')).length === 2)
    expect(await events('ether.conflict')).toEqual(
      ['fd05::1', '10.5.0.1'].map(address => expect.stringContaining(`${mac} claims ${address},`)),
    )

    await killNode(lab, 'a')
    // The kernel asks again now that nobody answers.
    onHost('address', 'delete', 'fd05::1/64', 'dev', 'eth0')
    add()
    await until(() => !/tentative/.test(onHost('address', 'show', 'to', 'fd05::1')))
    await restartNode(lab, 'a')
    await until(async () => (await events('ether.duplicate')).length === 2)
    expect((await events('ether.duplicate')).sort()).toEqual(
      ['10.5.0.1', 'fd05::1'].map(address =>
        expect.stringContaining(`${mac} has the address ${address} already`),
      ),
    )
    const { nodes, links } = await labStatus(lab)
    expect([nodes[0]!.addresses, links[0]!.addresses[0]]).toEqual([[], []])
  })

  it('large frames pass in memory, and a stack that routes passes them on where they lie', async () => {
    const text = `version: 1
name: pxm
ethernet: true
nodes: { a: , r: , b: { services: [echo] } }
links: [{ endpoints: [a, r], mtu: 9000 }, { endpoints: [r, b], mtu: 9000 }]`
    await bringUp(FEATURES, parseLab('pxm.yaml', text), { shim: shim!, state: state.path })
    const lab = new RunningLab(FEATURES, 'pxm', shim!, state.path)
    const memory = lab.directory.memory
    const to = cidrAddress(lab.topology.nodes[2]!.addresses[0]!)
    const asking = new ControlClient(lab.directory.socket('a'))
    const kinds: string[] = []
    for await (const { kind } of asking.ping({ address: to, count: 3, bytes: 8_000 })) kinds.push(kind)
    expect(kinds.filter(kind => kind === 'reply')).toHaveLength(3)
    expect(await countersOf(lab, 'r', 'bypass')).toMatchObject([
      { 'frames-passed-on': 3 },
      { 'frames-passed-on': 3 },
    ])
    // They are lost and late as all others.
    await impairLink(lab, 'a--r', { loss: '2%', delay: '1ms' })
    const sent = seededBytes(8_000_000)
    const { socket } = await asking.openStream({ to, toPort: 7 })
    socket.end(sent)
    expect(sent.equals(await buffer(socket))).toBe(true)
    const [bypass] = await countersOf(lab, 'a', 'bypass')
    const [impair] = await countersOf(lab, 'a', 'impair')
    expect(bypass!['frames-out']).toBeGreaterThan(100)
    expect(impair!['out-lost']).toBeGreaterThan(0)
    expect(existsSync(memory)).toBe(true)
    await removeLab(FEATURES, lab.directory, shim!)
    expect(existsSync(memory)).toBe(false)
  })

  it("tcpdump sees the frames that two nodes on their hosts' interfaces would pass in memory", async ({
    skip,
  }) => {
    skip(findProgram(['tcpdump']) === null, 'no tcpdump')
    const text = `version: 1
name: pxm
nodes: { a: { kind: linux }, r: { kind: linux } }
links: [{ endpoints: [a, r], mtu: 9000 }]`
    await bringUp(FEATURES, parseLab('pxm.yaml', text), { shim: shim!, state: state.path })
    const lab = new RunningLab(FEATURES, 'pxm', shim!, state.path)
    for (const [i, name] of ['a', 'r'].entries()) {
      const memory = { folder: state.path, out: i, in: 1 - i }
      const link = { name: 'eth0', driver: 'ethernet', device: 'eth0', mtu: 9_000, memory }
      const links = [{ ...link, addresses: [`10.9.0.${i + 1}/24`] }]
      const [file, control] = [`${state.path}/${name}.json`, lab.directory.socket(name)]
      writeFileSync(file, JSON.stringify({ version: 1, name, control, links }))
      // The lab ends it with all else in the namespace.
      spawn('ip', ['netns', 'exec', `pxm-${name}`, process.execPath, CLI, 'node', 'run', file], {
        stdio: 'ignore',
      })
      await until(() => controlAnswers(control))
    }
    await captureLargeFrames(lab, '10.9.0.2')
  })

  it('impairments hold for all frames, on links to switches and kernel hosts too, and live', async () => {
    const bad = 'impair: { loss: 100% }'
    const text = ETHERNET_LAB.replace('- a -- s1', `- { endpoints: [a, s1], ${bad} }`).replace(
      '- host -- s2',
      `- { endpoints: [host, s2], ${bad} }`,
    )
    await bringUp(FEATURES, parseLab('pxe.yaml', text), { shim: shim!, state: state.path })
    const lab = new RunningLab(FEATURES, 'pxe', shim!, state.path)
    const lost = await unreached(lab)
    expect(lost.length).toBe(2 * (5 + 4 + 5 + 4))
    expect(lost.every(pair => /\b(a|host)\b/.test(pair))).toBe(true)
    // No question for a neighbour got through.
    expect(await framesIn(lab, 's1', 'a--s1')).toBe(0)
    expect(await framesIn(lab, 's2', 'host--s2')).toBe(0)
    for (const link of ['a--s1', 'host--s2']) await clearImpairment(lab, link)
    expect(await unreached(lab)).toEqual([])
    await impairLink(lab, 'b--s1', { loss: '100%' })
    const before = await framesIn(lab, 's1', 'b--s1')
    const withoutB = await unreached(lab)
    // b still reaches x, which is beside it on another link.
    expect(new Set(withoutB.flatMap(pair => pair.split(' ')))).toEqual(
      new Set(['a', 'b', 'r', 'far', 'host', 'x']),
    )
    expect(await framesIn(lab, 's1', 'b--s1')).toBe(before)
    await clearImpairment(lab, 'b--s1')
    setLink(lab, 'r--s2', 'down')
    expect((await unreached(lab)).length).toBeGreaterThan(0)
    setLink(lab, 'r--s2', 'up')
    expect(await unreached(lab)).toEqual([])
  })
})

it('a loop of switches is refused, and a switch without Ethernet', () => {
  const loop = ETHERNET_LAB.replace('- a -- s1', '- a -- s1\n  - s2 -- s1')
  expect(() => parseLab('pxe.yaml', loop)).toThrow(/closes a loop of switches/)
  expect(() => parseLab('pxe.yaml', ETHERNET_LAB.replace('ethernet: true', ''))).toThrow(
    /a switch is for labs/,
  )
})
