/** Stores and their users in labs. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { until } from '../../../../test/support/until.ts'
import { connectStore } from '../../../distributed/store/client/remote.ts'
import { InprocLab, parseLab } from '../../../entry/lab.ts'
import { missing, titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'

const shimReason = missing('shim')

it('services name the nodes that they need', () => {
  const text = `version: 1
name: l
ethernet: true
nodes:
  s: { kind: switch }
  keeper: { addresses: [10.9.0.1/24], services: { store: { directory: data } } }
  w1: { addresses: [10.9.0.2/24], services: { names: { store: keeper }, nfs: { store: [keeper], exports: { d: { directory: /srv } } } } }
  front:
    addresses: [10.9.0.3/24]
    forward: true
    services: { balancer: [{ address: 10.9.0.100, port: 80, store: keeper, backends: [w1, { address: keeper, weight: 2 }] }] }
links: [keeper -- s, w1 -- s, front -- s]
`
  const services = parseLab('l.yaml', text).nodes.map(node => node.services)
  expect(services[2]).toMatchObject({ names: { store: '10.9.0.1' }, nfs: { store: ['10.9.0.1'] } })
  expect(services[3]).toMatchObject({
    balancer: [{ store: '10.9.0.1', backends: ['10.9.0.2', { address: '10.9.0.1', weight: 2 }] }],
  })
})

it('stores of one directory have a folder each in it; in virtual time each has a disk', () => {
  const text =
    'version: 1\nname: l\ndefaults: {node: {services: {store: {directory: data}}}}\nnodes: {a: , b: }\nlinks: [a -- b]\n'
  const endpoints = (mode: string) =>
    parseLab('l.yaml', text, { directory: '/srv/labs', mode }).nodes.map(node => node.services['store'])
  expect(endpoints('netns')).toEqual([{ directory: '/srv/labs/data/a' }, { directory: '/srv/labs/data/b' }])
  expect(endpoints('sim')).toEqual([{ directory: 'data' }, { directory: 'data' }])
})

it.skipIf(shimReason !== '')(
  titleWithSkipReason(
    'a store ends behind its users, wherever the file has it, so they leave nothing there',
    shimReason,
  ),
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-lab-'))
    const keeper = `keeper: {services: {store: {directory: ${directory}}}}`
    const start = (nodes: string, links = ''): Promise<InprocLab> =>
      InprocLab.start(parseLab('f', `version: 1\nname: x\nnodes: {${nodes}}\n${links}`, { mode: 'inproc' }))
    const names = async (lab: InprocLab): Promise<number> => {
      const store = await connectStore(lab.node('keeper'), { address: '127.0.0.1' })
      const { values } = await store.list('name/')
      await store.close()
      return values.length
    }
    try {
      const user = 'user: {services: {echo: true, names: {store: keeper, announce: {echo: 7}}}}'
      const first = await start(`${user}, ${keeper}`, 'links: [user -- keeper]')
      await until(async () => (await names(first)) === 1)
      await first.close()
      await using second = await start(keeper)
      expect(await names(second)).toBe(0)
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  },
)
