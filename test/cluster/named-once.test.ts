// @module-tag short
/** The key `cluster` of node files and lab files, and the one client that a node has of its store. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { refused } from '../../src/distributed/rpc/outcome.ts'
import { logUnreachableStore } from '../../src/distributed/store/client/lazy-store.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { inStoreWording } from '../../src/distributed/store/client/unanswered.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { InprocLab, parseLab } from '../../src/entry/lab.ts'
import { parseNodeConfig } from '../../src/entry/node.ts'
import { stopOrder } from '../../src/lab/file/dependencies.ts'
import { eventually } from '../support/eventually.ts'

const servicesOf = (text: string) => parseNodeConfig(`version: 1\nname: n1\n${text}`, 'n1.yaml').services
const lab = (text: string) => parseLab('lab.yaml', `version: 1\nname: shop\nmode: inproc\n${text}`)

describe('a node file', () => {
  const CLUSTER = 'cluster: { name: shop, store: [10.0.0.1, 10.0.0.2], port: 99 }'
  const store = ['10.0.0.1', '10.0.0.2']
  const nfs = (more: string) => `nfs: { exports: { data: { directory: . } }${more} }`
  const farm = (more: string) =>
    `balancer: { address: 10.0.0.9, port: 80, protocol: http, backends: [10.0.0.5]${more} }`

  it('names the store once for all services', () => {
    const all = `member: true, names: true, ${nfs(', store: true')}, ${farm(', store: true')}`
    expect(servicesOf(`${CLUSTER}\nservices: { ${all} }`)).toMatchObject({
      member: { cluster: 'shop', store, port: 99 },
      names: { store, port: 99 },
      nfs: { store, storePort: 99 },
      balancer: { store: { addresses: store, port: 99 } },
    })
  })

  it('keeps what a service says itself, and gives no store to one that asks for none', () => {
    const all = `member: { cluster: other }, names: { store: 10.0.0.3 }, ${nfs('')}, ${farm('')}`
    const services = servicesOf(`${CLUSTER}\nservices: { ${all} }`)
    expect(services).toMatchObject({
      member: { cluster: 'other', store, port: 99 },
      names: { store: ['10.0.0.3'], port: 7379 },
      balancer: { store: null },
    })
    expect(services.nfs!.store).toBeUndefined()
  })
})

it.each([
  [
    inStoreWording(
      refused('ERR_CONN_REFUSED', 'connect', {
        server: 'cannot be reached at 10.0.0.1',
        isUnreachable: true,
      }),
      'read',
    ),
    'the store cannot be reached at 10.0.0.1',
  ],
  [new Error('no member leads'), 'the store cannot be reached: no member leads'],
])('the warning for "%s" says once that the store cannot be reached', (error, text) => {
  const event = vi.fn()
  logUnreachableStore({ event } as never, 'no-store')(error)
  expect(event).toHaveBeenCalledWith('warn', 'no-store', text)
})

describe('a lab file', () => {
  it("gives all services of a node one client, a user's too, which ends its session with the node", async () => {
    const folder = mkdtempSync(join(tmpdir(), 'named-once-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    writeFileSync(
      join(folder, 'own.mjs'),
      `export async function start(_, { store }) {
        const client = await store()
        await client.close()
        await client.put('own', 'was here')
      }`,
    )
    const topology = lab(`cluster: { store: keeper }
nodes:
  keeper: { services: { store: { directory: ${folder} } } }
  a:
    depends_on: { keeper: started }
    services: { member: true, names: { announce: { web: 80 } }, own: { mine: ${folder}/own.mjs } }
links: [keeper -- a]`)
    expect(topology.nodes.map(node => stopOrder(FEATURES, node))).toEqual([2, 0])
    const running = await InprocLab.start(topology)
    onTestFinished(async () => void (await running.close()))
    const a = running.node('a')
    await a.announced()
    await eventually(() => a.member!.view?.members.length).toBe(1)
    expect(a.config.services.member!.cluster).toBe('shop')
    const tcp = a.plumbing().find(({ name }) => name === 'tcp')!
    expect(tcp.instances.at(-1)!.counters).toMatchObject({ 'active-opens': 1 })
    const store = await connectStore(running.node('keeper'), { address: '127.0.0.1' })
    expect(await store.get('own')).not.toBeNull()
    await a.close()
    expect((await store.api.status()).leases).toBe(0n)
    await store.close()
  })

  it('lets a kernel host have a store that the file does not show', () => {
    const text =
      'version: 1\nname: l\ncluster: { store: h }\nnodes: { a: , h: { kind: linux } }\nlinks: [a -- h]'
    expect(parseLab('lab.yaml', text).nodes[0]!.cluster!.store).toMatch(/^10\./)
  })

  it.each([
    ['cluster: { store: a }\nnodes: { a: }', ':4:19: cluster.store: a has no store'],
    [
      'cluster:\n  store: [a,\n    keepr]\nnodes: { a: , keeper: }',
      ':6:5: cluster.store[1]: there is no node keepr; did',
    ],
    [
      'nodes:\n  a:\n    services:\n      echo: true\n      dns:\n        ttl: x',
      ':9:14: nodes.a.services.dns.ttl: ',
    ],
    ['nodes:\n  a:\n    services:\n      - echo\n      - mapreduce', ':8:9: nodes.a.services.mapreduce: '],
    ['x-a: &a\n  dns:\n    ttl: x\nnodes:\n  a: { services: *a }', ':6:10: nodes.a.services.dns.ttl: '],
    ['x-a: &a\n  ttl: x\nnodes:\n  a: { services: { dns: { <<: *a } } }', ':5:8: nodes.a.services.dns.ttl: '],
    [
      'defaults:\n  node:\n    services:\n      dns: { ttl: x }\nnodes: { a: , b: }',
      /^lab.yaml:7:19: defaults.node.services.dns.ttl: .*$/,
    ],
  ])('reports a mistake at its line: %j', (text, message) => {
    expect(() => lab(text)).toThrow(message)
  })
})
