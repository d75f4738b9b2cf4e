import { expect, it } from 'vitest'
import { parseLab } from '../../../entry/lab.ts'

const labOf = (centre: string, more = '') =>
  parseLab(
    'lab.yaml',
    `version: 1
name: campus
${centre}
nodes:
  hq: { services: { store: { directory: s }, centre: { port: 7000 } } }
  web: { labels: { role: web, rack: 3 } }
  free: { centre: false }
  host: { kind: linux }
${more}`,
    { directory: '/labs' },
  )

it('all other stacks follow the centre, with their labels', () => {
  const { nodes } = labOf('centre: { nodes: hq, directory: images, takeBackMs: 5000 }')
  expect(nodes.map(({ centre }) => centre)).toEqual(
    [
      undefined,
      {
        ...{ address: ['10.77.1.2:7000'], labels: { role: 'web', rack: '3' } },
        ...{ directory: '/labs/images/web', catchUpMs: 10_000, takeBackMs: 5_000 },
      },
      undefined,
      undefined,
    ].map(centre => centre && expect.objectContaining(centre)),
  )
})

it.each([
  ['centre: hg', '', 'centre: there is no node hg'],
  ['centre: [hq, free]', '', 'free has no centre'],
  ['', '', 'nodes.web.labels: the lab has no centre'],
  ['centre: hq', '  other: { kind: linux, centre: true }', 'other does not follow the centre'],
  ['centre: { nodes: hq, trusted: [no.pub] }', '', 'centre.trusted: '],
])('refuses "%s" "%s"', (centre, more, message) => {
  expect(() => labOf(centre, more)).toThrow(message)
})

it("machines that boot from a node follow the lab's centre, unless its service names another", () => {
  const centreOf = (more: string): unknown =>
    labOf('centre: hq', `  pxe: { services: { boot: { directory: b${more} } } }`).nodes.at(-1)!.services[
      'boot'
    ]
  expect(centreOf('')).toEqual({ directory: '/labs/b', centre: ['10.77.1.2:7000'] })
  expect(centreOf(', centre: hq')).toMatchObject({ centre: '10.77.1.2' })
})

it("under trust, the lab's stores admit its centres to their keys", () => {
  const { nodes } = labOf(
    'trust: true\ncentre: [hq, two]',
    '  two: { services: { store: { directory: t }, centre: true } }',
  )
  expect(nodes[0]!.trust!.allow).toEqual({
    'centre-keys': ['group:root', 'node:hq', 'node:two'],
    raft: ['node:hq', 'node:two'],
  })
})

it("under trust, a state machine's members without a store are not let into the store unasked", () => {
  const module = `${import.meta.dirname}/in-lab.ts`
  const lab = (members: string, trust = 'true') =>
    labOf(
      `trust: ${trust}\ncentre: hq\nstateMachines: { tickets: { module: ${module}, members: [${members}] } }`,
    )
  expect(() => lab('hq, web')).toThrow('tickets also runs on web')
  expect(lab('web, free').nodes[0]!.trust!.allow!['raft']).toEqual(['node:hq'])
  expect(() => lab('hq, web', "{ allow: { raft: ['node:hq', 'node:web'] } }")).not.toThrow()
})
