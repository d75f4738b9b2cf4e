// @module-tag long
/** Labs with `ethernet: true` in one process: the same file as in namespaces makes the same network. */
import { once } from 'node:events'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterEach, describe, expect, it } from 'vitest'
import { ETHERNET_LAB } from '../../../test/support/lab/ethernet-lab.ts'
import { HANG_MS } from '../../../test/support/until.ts'
import { InprocLab, parseLab } from '../../entry/lab.ts'
import { connect } from '../../stack/socket/net/net.ts'

let lab: InprocLab | null = null
afterEach(async () => {
  const whole = await lab?.close()
  lab = null
  expect(whole).toBe(true)
})

async function start(text = ETHERNET_LAB): Promise<InprocLab> {
  lab = await InprocLab.start(parseLab('f', text, { mode: 'inproc' }))
  return lab
}

async function reaches(from: string, address: string, timeoutMs = HANG_MS): Promise<boolean> {
  const { kind } = await lab!.node(from).network.ping({ address, sequence: 1, bytes: 56, timeoutMs })
  return kind === 'reply'
}

/**
 * Pairs of nodes of which the first does not reach the second at all its addresses.
 * @param waitForAMs - a short wait for pings from and to `a`, which must fail. The others may be slow on a busy machine
 */
async function unreached(waitForAMs?: number): Promise<string[]> {
  const nodes = lab!.topology.nodes.filter(({ kind }) => kind !== 'switch')
  const pairs = nodes.flatMap(from => nodes.filter(to => to !== from).map(to => [from, to] as const))
  const found = await Promise.all(
    pairs.map(async ([from, to]) => {
      const timeoutMs = from.name === 'a' || to.name === 'a' ? waitForAMs : undefined
      const answers = to.addresses.map(address => reaches(from.name, address.split('/')[0]!, timeoutMs))
      return (await Promise.all(answers)).includes(false) ? [`${from.name} ${to.name}`] : []
    }),
  )
  return found.flat()
}

/** Frames of any kind that a switch has got from a neighbour. */
function framesFrom(neighbour: string, at: string): number {
  const { switch: seen } = lab!.node(at).status().network as {
    switch: { ports: { name: string; framesIn: number }[] }
  }
  const link = lab!.topology.links.find(({ name }) => name === `${neighbour}--${at}`)!
  const port = link.ends.find(({ node }) => node === at)!.interface
  return seen.ports.find(({ name }) => name === port)!.framesIn
}

const withNode = (name: string): string[] =>
  ['a', 'b', 'r', 'far', 'host', 'x']
    .filter(other => other !== name)
    .flatMap(other => [`${name} ${other}`, `${other} ${name}`])
    .sort()

describe('lab/inproc-lab: on Ethernet', () => {
  it('all reach each other, over switches and through stacks that route', async () => {
    const { topology } = await start()
    expect(await unreached()).toEqual([])
    // Who is behind a switch is in the same subnet, and found there without a router.
    const [address = ''] = topology.links[3]!.ends.find(end => end.node === 'r')!.addresses
    const near = await lab!.node('a').network.ping({
      ...{ address: address.split('/')[0]!, ttl: 1 },
      ...{ sequence: 1, bytes: 56, timeoutMs: HANG_MS },
    })
    expect(near).toMatchObject({ kind: 'reply' })
  })
  it('TCP goes through switches and routers, also with super-packets', async () => {
    await start()
    const sent = 'x'.repeat(200_000)
    const far = lab!.topology.nodes.find(({ name }) => name === 'far')!
    for (const address of far.addresses) {
      const socket = connect(lab!.node('a'), 7, address.split('/')[0]!)
      socket.end(sent)
      let got = ''
      socket.on('data', data => {
        got += data.toString()
      })
      await once(socket, 'close')
      expect(got === sent).toBe(true)
    }
  })

  it('what the file says of a link holds for all frames, in both directions', async () => {
    await start(ETHERNET_LAB.replace('- a -- s1', '- { endpoints: [a, s1], impair: { loss: 100% } }'))
    expect((await unreached(500)).sort()).toEqual(withNode('a'))
    // Neither did a ask for its neighbours, nor whether its addresses are free.
    expect(framesFrom('a', 's1')).toBe(0)
    lab!.impair('a--s1', null)
    expect(await unreached()).toEqual([])
  })

  it('a link to a switch is cut, joined and impaired while the lab runs', async () => {
    const own = '{ endpoints: [a, s1], modules: [{ impair: { duplicate: 0% } }] }'
    await start(ETHERNET_LAB.replace('a -- s1', own))
    expect(await unreached()).toEqual([])
    for (const break_ of [
      () => lab!.setLink('a--s1', 'down'),
      () => lab!.impair('a--s1', { loss: '100%' }),
      () => lab!.setPartition([['a']]),
    ]) {
      break_()
      // A frame that a timer has sent just before the fault is still on the wire, and arrives in the next turn.
      await nextTurn()
      const before = framesFrom('a', 's1')
      expect((await unreached(300)).sort()).toEqual(withNode('a'))
      expect(framesFrom('a', 's1')).toBe(before)
      lab!.setPartition(null)
      lab!.setLink('a--s1', 'up')
      lab!.impair('a--s1', null)
      expect(await unreached()).toEqual([])
    }
    // The module that the file has on this link is still there.
    expect(lab!.node('a').links.get('eth0')!.stream.modules).toEqual(['impair', 'ether'])
    lab!.impair('a--s1', { delay: '1ms' })
    expect(lab!.node('a').links.get('eth0')!.stream.modules).toEqual(['impair', 'ether', 'impair#2'])
    expect(lab!.node('s1').links.get('eth0')!.stream.modules).toEqual(['impair', 'impair#2'])
    expect(await unreached()).toEqual([])
  })

  it('modules of a node see what it sends and gets', async () => {
    await start(ETHERNET_LAB.replace('  a:\n', '  a: { modules: [{ impair: { loss: 100% } }] }\n'))
    expect((await unreached(300)).sort()).toEqual(withNode('a'))
  })

  it('a switch that starts again carries frames as before', async () => {
    await start()
    await lab!.killNode('s1')
    expect(await reaches('a', '10.77.4.2', 300)).toBe(false)
    await lab!.startNode('s1')
    expect(await unreached()).toEqual([])
  })
})
