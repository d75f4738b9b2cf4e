/** The file of a lab changes while it is up, and what did not change goes on: on a connection between two nodes, each change is followed by an echo. */

import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { readEvent } from '../../src/lab/file/events/events.ts'
import { pingAllPairs } from '../../src/lab/inspect/all-pairs.ts'
import { isHealthy } from '../../src/lab/inspect/health-problems.ts'
import { labStatus } from '../../src/lab/inspect/status.ts'
import { applyEvent } from '../../src/lab/netns/apply-event.ts'
import { queryCable } from '../../src/lab/netns/cable.ts'
import { clearImpairment, impairLink } from '../../src/lab/netns/live-impairments.ts'
import { pauseNode } from '../../src/lab/netns/node-faults.ts'
import { pruneLabs } from '../../src/lab/netns/prune.ts'
import { reconfigure } from '../../src/lab/netns/reconfigure.ts'
import { RunningLab } from '../../src/lab/netns/running-lab.ts'
import { bringUp, type UpOptions } from '../../src/lab/netns/up.ts'
import { LabDirectory } from '../../src/lab/state/lab-directory.ts'
import { cidrAddress } from '../../src/lab/topology/addressing.ts'
import { nodeOf, type Topology } from '../../src/lab/topology/topology.ts'
import { ControlClient } from '../../src/node/control/client.ts'
import { missing, shim, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { HANG_S, REACH_MS, until } from '../support/until.ts'
import { type HostState, hostState, NO_STATE, run, temporaryState } from './host-state.ts'

const reason = missing('shim', 'packet', 'namespaces', 'tun', 'ip')
const LAB = 'pnr'

describe.skipIf(reason !== '')(titleWithSkipReason('a lab whose file changes while it is up', reason), () => {
  let state = NO_STATE
  let before: HostState
  let socket: Duplex | null = null
  const lab = (): RunningLab => new RunningLab(FEATURES, LAB, shim!, state.path)
  const options = (more: Partial<UpOptions> = {}): UpOptions => ({ shim: shim!, state: state.path, ...more })
  const client = (node: string): ControlClient => new ControlClient(lab().directory.socket(node))
  const pids = (...names: string[]): number[] => names.map(name => lab().process(name)!.pid)

  beforeEach(() => {
    state = temporaryState()
    before = hostState(shim!, LAB, state.path)
  })
  afterEach(async () => {
    socket?.destroy()
    socket = null
    await pruneLabs(FEATURES, { shim: shim!, state: state.path, all: true })
    expect(hostState(shim!, LAB, state.path)).toEqual(before)
    state.remove()
  })

  /** Read as the command does: with the addresses of the lab that runs. */
  const file = (ethernet: boolean, nodes: string, links: string): Topology =>
    parseLab('f', `version: 1\nname: ${LAB}\nethernet: ${ethernet}\nnodes: ${nodes}\nlinks: ${links}`, {
      running: name => new LabDirectory(name, state.path).readTopology(),
    })

  const connect = async (from: string, to: string): Promise<void> => {
    const address = cidrAddress(addressOf(to))
    socket = (await client(from).openStream({ to: address, toPort: 7 })).socket
  }
  const addressOf = (name: string): string => nodeOf(lab().topology, name).addresses[0]!
  const echo = async (text: string): Promise<void> => {
    const answer = new Promise(resolve => socket!.once('data', data => resolve(`${data}`)))
    socket!.write(text)
    expect(await answer).toBe(text)
  }
  const unreached = async (): Promise<string[]> =>
    (await pingAllPairs(lab())).flatMap(({ from, to, isReached }) => (isReached ? [] : [`${from} ${to}`]))

  it.each([false, true])(
    'connections live through nodes and links that come and go; ethernet: %s',
    async ethernet => {
      const a = 'a: { services: [echo] }'
      await bringUp(
        FEATURES,
        file(ethernet, `{ ${a}, b: , z: , k: { kind: linux } }`, '[a -- b, b -- z, b -- k]'),
        options(),
      )
      const old = pids('a', 'b')
      await connect('b', 'a')
      await echo('one')

      const more = file(
        ethernet,
        `{ new: , ${a}, b: , z: , k: { kind: linux } }`,
        '[b -- new, a -- b, b -- z, b -- k, { segment: lan, members: [new, k] }]',
      )
      expect(await reconfigure(FEATURES, more, options())).toBe('changed')
      await echo('a node more')
      const [address] = (await client('a').status()).hosts['new']!
      expect(await client('a').reach([address!], REACH_MS)).not.toContain(null)
      expect(await unreached()).toEqual([])

      await applyEvent(lab(), readEvent(FEATURES, 'at 0s', 'cut z--a:7', lab().topology))
      const less = file(ethernet, `{ ${a}, b: , k: { kind: linux } }`, '[a -- b, a -- k, b -- k]')
      expect(await reconfigure(FEATURES, less, options())).toBe('changed')
      await echo('two nodes less, and a link more')
      expect(JSON.stringify(await client('a').plumbing())).not.toContain('z--a:7')
      expect(pids('a', 'b')).toEqual(old)
      expect(await unreached()).toEqual([])
      expect(hostState(shim!, LAB, state.path).namespaces).toEqual(
        ['a', 'b', 'fabric', 'k'].map(name => `${LAB}-${name}`),
      )
      expect(await interfacesOf('b')).toEqual(['eth0', 'eth2'])
      expect(readdirSync(lab().directory.path).filter(name => /^(new|z)\b/.test(name))).toEqual([])
      expect(readdirSync(lab().directory.memory)).toHaveLength(2)
      expect(await reconfigure(FEATURES, less, options())).toBe('already')
    },
  )

  /** The links of a stack, of which each must have one TAP device in the fabric. */
  const interfacesOf = async (node: string): Promise<string[]> => {
    const names = (await client(node).links()).flatMap(({ name }) => (name === 'self' ? [] : name))
    const taps = new RegExp(`^\\d+: t${lab().topology.numbers!['nodes']![node]}_`, 'gm')
    expect(run('ip', ['-n', `${LAB}-fabric`, '-o', 'link']).text.match(taps)).toHaveLength(names.length)
    return names.sort()
  }

  it('a switch gets a member, and a segment too, while others talk through them', async () => {
    const nodes = (more: string): string =>
      `{ ${more} s: { kind: switch }, a: { services: [echo] }, b: , c: { kind: linux } }`
    await bringUp(
      FEATURES,
      file(true, nodes(''), '[a -- s, b -- s, { segment: lan, members: [a, c] }]'),
      options(),
    )
    await connect('b', 'a')
    const old = pids('s', 'a', 'b')
    const links = '[new -- s, a -- s, b -- s, { segment: lan, members: [new, a, c] }]'
    expect(await reconfigure(FEATURES, file(true, nodes('new: ,'), links), options())).toBe('changed')
    await echo('still here')
    expect(pids('s', 'a', 'b')).toEqual(old)
    expect(await unreached()).toEqual([])

    // What a kernel host sends into a segment gets lost, too.
    await impairLink(lab(), 'lan', { loss: '100%' })
    const { ends } = lab().link('lan')
    const [address = ''] = ends.find(({ node }) => node === 'a')!.addresses
    run('ip', ['netns', 'exec', `${LAB}-c`, 'ping', '-c', '1', '-W', '1', cidrAddress(address)])
    await until(async () => (await lostFrom('c')) > 0, 'the loss')
    await clearImpairment(lab(), 'lan')
    expect(await unreached()).toEqual([])
  })

  const lostFrom = async (sender: string): Promise<number> =>
    (await queryCable(lab().directory)).find(({ node }) => node === sender)!.lost

  it('a new node with the addresses of one that is gone answers stacks and kernels', async () => {
    const change = (name: string, own = '', ofHost = ''): Topology =>
      file(
        true,
        `{ s: { kind: switch }, b: , k: { kind: linux }, ${name}: {${own}}, h${name}: { kind: linux${ofHost} } }`,
        `[b -- s, k -- s, ${name} -- s, h${name} -- s]`,
      )
    await bringUp(FEATURES, change('c'), options())
    const addressesOf = (node: string): string[] =>
      lab().topology.links.flatMap(({ ends }) =>
        ends.flatMap(end => (end.node === node ? end.addresses.map(cidrAddress) : [])),
      )
    const old = ['c', 'hc'].flatMap(addressesOf)
    expect(await unreached()).toEqual([])
    expect(await client('b').reach(old, REACH_MS)).not.toContain(null)
    const fromKernel = (address: string, seconds = 1): string =>
      run('ip', ['netns', 'exec', `${LAB}-k`, 'ping', '-c', '1', '-W', `${seconds}`, address]).text
    const untilReached = async (addresses: readonly string[]): Promise<void> => {
      await until(async () => !(await client('b').reach([...addresses], 1_000)).includes(null))
      for (const address of addresses) await until(() => fromKernel(address).includes(' 0% packet loss'))
    }
    for (const address of old) expect(fromKernel(address, HANG_S)).toContain(' 0% packet loss')

    expect(await reconfigure(FEATURES, change('d'), options())).toBe('changed')
    expect(['d', 'hd'].flatMap(addressesOf)).toEqual(old)
    await untilReached(old)

    // Their hardware addresses follow from the IPv4 addresses, and are others now.
    const [v4 = '', first = '', , second = ''] = old
    const given = (host: number, v6: string): string =>
      `addresses: [${v4.replace(/\d+$/, `${host}`)}/24, "${v6}/64"]`
    expect(
      await reconfigure(FEATURES, change('e', given(20, first), `, ${given(21, second)}`), options()),
    ).toBe('changed')
    expect(['e', 'he'].flatMap(addressesOf)).toEqual(expect.arrayContaining([first, second]))
    await untilReached([first, second])
  })

  it('a module file that does not load stops no node', async () => {
    await bringUp(FEATURES, file(false, '{ a: { services: [echo] }, b: }', '[a -- b]'), options())
    const old = pids('a', 'b')
    const path = join(state.path, 'broken.mjs')
    writeFileSync(path, 'export const broken = {\n  name: = 1\n}\n')
    const broken = file(false, `{ a: { services: [echo], modules: [${path}] }, b: }`, '[a -- b]')
    await expect(reconfigure(FEATURES, broken, options())).rejects.toThrow('broken.mjs')
    rmSync(path)
    expect(pids('a', 'b')).toEqual(old)
    expect(isHealthy(await labStatus(lab()))).toBe(true)
  })

  it('a change that fails half way is told of, and taken up again', async () => {
    const nodes = (exec: string): string =>
      `{ a: { services: [echo] }, b: , c: { kind: linux, exec: [${exec}], depends_on: { d: healthy } }, d: }`
    await bringUp(FEATURES, file(false, '{ a: { services: [echo] }, b: }', '[a -- b]'), options())
    await connect('b', 'a')
    const links = '[a -- b, a -- c, b -- d]'
    await expect(reconfigure(FEATURES, file(false, nodes('"false"'), links), options())).rejects.toThrow(
      '"false"',
    )
    const status = await labStatus(lab())
    expect(status.nodes.map(({ name, healthy }) => [name, healthy])).toEqual([
      ['a', true],
      ['b', true],
      ['c', false],
      ['d', true],
    ])
    pauseNode(lab(), 'b')
    const good = file(false, nodes('"true"'), links)
    await expect(reconfigure(FEATURES, good, options())).rejects.toMatchObject({ code: 'ERR_BUSY' })
    process.kill(pids('b')[0]!, 'SIGCONT')
    expect(await reconfigure(FEATURES, good, options())).toBe('changed')
    expect(isHealthy(await labStatus(lab()))).toBe(true)
    await echo('still here')
  })

  it.each([false, true])(
    'an interrupt behind any entry of the journal leaves what the next change makes whole; ethernet: %s',
    async ethernet => {
      const a = 'a: { services: [echo] }'
      const few = (): Topology => file(ethernet, `{ ${a}, b: }`, '[a -- b]')
      const many = (): Topology =>
        file(ethernet, `{ x: , ${a}, b: }`, '[x -- a, a -- b, { segment: lan, members: [a, b] }]')
      await bringUp(FEATURES, few(), options())
      await connect('b', 'a')
      const old = pids('a', 'b')
      let left = 1
      for (let wasStopped = true; wasStopped; left += 3) {
        const stop = new AbortController()
        let entries = 0
        const onJournal = (): void => {
          if (++entries === left) stop.abort(new Error('stopped'))
        }
        wasStopped = await reconfigure(FEATURES, many(), options({ onJournal, signal: stop.signal })).then(
          () => false,
          (error: Error) => error.message === 'stopped',
        )
        await echo(`stopped after ${left}`)
        if (wasStopped && left % 2 === 0) {
          expect(await reconfigure(FEATURES, few(), options())).toBe('changed')
          expect(await interfacesOf('a')).toEqual(['eth0'])
        }
      }
      expect(left).toBeGreaterThan(10)
      expect(pids('a', 'b')).toEqual(old)
      expect(isHealthy(await labStatus(lab()))).toBe(true)
      expect(await unreached()).toEqual([])
    },
  )
})
