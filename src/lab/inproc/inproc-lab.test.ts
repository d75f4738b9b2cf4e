// @module-tag long
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { HANG_MS, until } from '../../../test/support/until.ts'
import { FEATURES } from '../../entry/features.ts'
import { InprocLab, parseLab, readLab } from '../../entry/lab.ts'
import type { EchoResult } from '../../node/network/network.ts'
import { missing, titleWithSkipReason } from '../../stack/host/testing/requirements.ts'
import { attach } from '../../stack/ipc/index.ts'
import { inprocConfigOf, wiresOf } from '../file/inproc-wiring.ts'
import { nodeOf } from '../topology/topology.ts'

const shimReason = missing('shim')
const PAIR = fileURLToPath(new URL('../../../docs/examples/labs/pair.yaml', import.meta.url))

function ping(lab: InprocLab, from: string, address: string, timeoutMs = HANG_MS): Promise<EchoResult> {
  return lab.node(from).network.ping({ address, sequence: 1, bytes: 56, timeoutMs })
}

const SEGMENT = `version: 1
name: seg
nodes: {a: {services: [echo]}, b: , c: , d: }
links:
  - {segment: lan, members: [a, b, c]}
  - c -- d
`

describe('lab/inproc-wiring', () => {
  it('a segment is a wire between each two of its members', () => {
    const topology = parseLab('f', SEGMENT, { mode: 'inproc' })
    const wires = wiresOf(topology)
    expect(wires.map(wire => wire.nodes.join('-'))).toEqual(['a-b', 'a-c', 'b-c', 'c-d'])
    const config = inprocConfigOf(FEATURES, topology, nodeOf(topology, 'c'), wires, null)
    expect(config.links!.map(link => link.name)).toEqual(['self', 'eth0.0', 'eth0.1', 'eth1'])
    expect(config.routes).toContainEqual({ to: '10.77.1.0/24', link: 'eth0.0' })
  })
})

describe('lab/inproc-lab: one process', () => {
  it('undoes a fault after its "for="', async () => {
    await using lab = await InprocLab.start(parseLab('f', SEGMENT, { mode: 'inproc' }))
    await lab.happen('cut c--d for=1ms')
    expect(lab.linkStatus().down).toEqual(['c--d'])
    await until(() => lab.linkStatus().down.length === 0)
    await lab.happen('kill d for=1ms')
    expect(lab.names).not.toContain('d')
    await until(() => lab.names.includes('d'))
  })

  it("a node's status shows a link as down when its device would be, in namespaces", async () => {
    await using lab = await InprocLab.start(parseLab('f', SEGMENT, { mode: 'inproc' }))
    const down = (): string[] =>
      lab
        .node('c')
        .status()
        .links.flatMap(({ name, state }) => (state === 'up' ? [] : `${name} ${state}`))
    await lab.happen('cut c--d')
    expect(down()).toEqual(['eth1 down'])
    lab.setLink('c--d', 'down', 'c')
    expect(down()).toEqual([])
    await lab.happen('join c--d')
    lab.setPartition([['c'], ['a', 'b', 'd']])
    expect(down()).toEqual([])
    lab.setPartition(null)
    expect(down()).toEqual([])
  })

  it('runs nodes that ask for several processors with one', async () => {
    const pair = readLab(PAIR, { mode: 'inproc' })
    const nodes = pair.nodes.map(node => ({ ...node, processors: 2 }))
    const lab = await InprocLab.start({ ...pair, nodes })
    expect(lab.node('n1').processors).toBe(null)
    await lab.close()
  })

  it('pair.yaml: every node reaches every other, both families, and no memory is lost', async () => {
    const output: string[] = []
    const lab = await InprocLab.start(readLab(PAIR, { mode: 'inproc' }), {
      say: text => output.push(text),
    })
    try {
      expect(output.join('\n')).toContain('host is a kernel host')
      for (const from of lab.topology.nodes)
        for (const to of lab.topology.nodes)
          for (const address of to.addresses)
            expect(await ping(lab, from.name, address.split('/')[0]!)).toMatchObject({ kind: 'reply' })
    } finally {
      expect(await lab.close()).toBe(true)
    }
  })

  it('members of a segment reach each other and what lies behind one of them', async () => {
    await using lab = await InprocLab.start(parseLab('f', SEGMENT, { mode: 'inproc' }))
    for (const [from, to] of [
      ['a', '10.77.2.2'],
      ['b', '10.78.1.1'],
      ['a', '10.77.4.2'],
      ['d', 'fd77:1::2'],
    ] as const)
      expect([from, to, await ping(lab, from, to)]).toMatchObject([from, to, { kind: 'reply' }])
  })

  it('a link is cut and joined, made bad and good again, while packets flow', async () => {
    await using lab = await InprocLab.start(readLab(PAIR, { mode: 'inproc' }))
    lab.setLink('n1--n2', 'down')
    expect(await ping(lab, 'n1', '10.77.2.2', 100)).toMatchObject({ kind: 'timeout' })
    lab.setLink('n1--n2', 'up')
    expect(await ping(lab, 'n1', '10.77.2.2')).toMatchObject({ kind: 'reply' })
    lab.impair('n1--n2', { delay: '20ms' })
    const slow = await ping(lab, 'n1', '10.77.2.2')
    expect(slow).toMatchObject({ kind: 'reply' })
    expect((slow as { milliseconds: number }).milliseconds).toBeGreaterThanOrEqual(39)
    // A packet that met this delay would not come back in time.
    lab.impair('n1--n2', { delay: '60s' })
    lab.impair('n1--n2', null)
    expect(await ping(lab, 'n1', '10.77.2.2')).toMatchObject({ kind: 'reply' })
    expect(() => lab.impair('n1--n3', null)).toThrow('no link n1--n3')
  })

  it.skipIf(shimReason !== '')(
    titleWithSkipReason('ipc: a program of another process would reach the node by its port', shimReason),
    async () => {
      const folder = mkdtempSync(join(tmpdir(), 'putnext-lab-'))
      const sockets = (node: string) => ({
        control: join(folder, `${node}.sock`),
        ipc: join(folder, `${node}.ipc`),
      })
      try {
        const text = 'version: 1\nname: x\nnodes: {a: {ipc: true}, b: }\nlinks: [a -- b]\n'
        await using lab = await InprocLab.start(parseLab('f', text, { mode: 'inproc' }), {
          sockets,
        })
        expect(readdirSync(folder).sort()).toEqual(['a.ipc', 'a.sock', 'b.sock'])
        await using client = await attach(sockets('a').ipc)
        expect(client.node.name).toBe('a')
        expect(lab.names).toEqual(['a', 'b'])
      } finally {
        rmSync(folder, { recursive: true, force: true })
      }
    },
  )

  it('a node that stops is not there any more, the others go on', async () => {
    await using lab = await InprocLab.start(readLab(PAIR, { mode: 'inproc' }))
    await lab.stopNode('n2')
    expect(() => lab.node('n2')).toThrow('no node n2')
    expect((await ping(lab, 'n1', '10.77.2.2', 100)).kind).not.toBe('reply')
    expect(await ping(lab, 'n1', '10.77.1.2')).toMatchObject({ kind: 'reply' })
  })

  it('a node that cannot start takes the others with it, and says why', async () => {
    const text =
      'version: 1\nname: x\nnodes: {a: , b: {services: {files: {directory: /no/such}}}}\nlinks: [a -- b]\n'
    await expect(InprocLab.start(parseLab('f', text, { mode: 'inproc' }))).rejects.toThrow('/no/such')
  })

  it('a chain of 256 nodes: the first reaches what is 60 links away, and nobody goes in circles', async () => {
    const names = Array.from({ length: 256 }, (_, i) => `n${i}`)
    const links = names.slice(1).map((name, i) => `${names[i]} -- ${name}`)
    const text = `version: 1\nname: x\nnodes: {${names.map(name => `${name}: `).join(', ')}}\nlinks: [${links.join(', ')}]\n`
    await using lab = await InprocLab.start(parseLab('f', text, { mode: 'inproc' }))
    for (const address of ['10.77.61.2', 'fd77:3d::2', '10.76.0.238'])
      expect([address, await ping(lab, 'n0', address)]).toMatchObject([address, { kind: 'reply' }])
    expect(await ping(lab, 'n0', '10.77.3.99')).toMatchObject({
      reason: 'no route to the network',
    })
  })
})
