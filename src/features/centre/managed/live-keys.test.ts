import { expect, it } from 'vitest'
import { FEATURES } from '../../../entry/features.ts'
import { checkNodeConfig } from '../../../entry/node.ts'
import { changedKeys, restartedServices, withKeys } from './live-keys.ts'

const configOf = (more: object) => checkNodeConfig({ version: 1, name: 'n', ...more })
const wire = (more: object = {}) => ({ name: 'w', driver: 'wire', wire: 'w', ethernet: true, ...more })
const route = { to: 'default', via: '10.0.0.1' }
const balancer = { address: '10.0.0.9', port: 80, backends: ['10.0.0.2'] }
const trust = { root: 'r', certificate: 'c', key: 'k' }

it.each<[string, object, object, string[], string[]]>([
  ['nothing', { services: ['echo'] }, { services: { echo: { port: 7 } } }, [], []],
  [
    'single keys',
    {},
    { tcp: { synBacklog: 9 }, arena: { size: '2MiB' } },
    ['tcp.synBacklog'],
    ['arena.size'],
  ],
  [
    "the kernel's sockets",
    {},
    { services: { echo: { kernel: true }, discard: true } },
    ['services.discard'],
    ['services.echo'],
  ],
  [
    'rules of trust',
    { trust },
    { trust: { ...trust, allow: { echo: ['anyone'] }, authority: 'a' } },
    ['trust.allow'],
    ['trust.authority'],
  ],
  ['a TCP with its file', {}, { modules: ['t.ts'], replace: { tcp: 't' } }, [], ['modules', 'replace']],
  ['a protocol with options', {}, { modules: ['p.ts'], protocols: { p: {} } }, [], ['modules', 'protocols']],
  ['the size of the filter', { filter: '' }, { filter: { rules: '', connections: 16 } }, [], ['filter']],
  [
    'services of another cluster',
    {},
    { cluster: { name: 'c' }, services: { member: true } },
    [],
    ['services.member', 'cluster'],
  ],
  [
    'names that a balancer has found',
    { forwarding: true, services: { balancer } },
    { forwarding: true, services: { balancer, names: true } },
    [],
    ['services.names'],
  ],
  [
    'a route that needs a link which waits',
    {},
    { links: [wire({ dhcp: true })], routes: [{ ...route, link: 'w' }] },
    [],
    ['links', 'routes'],
  ],
  [
    'modules on a link with DHCP',
    { links: [wire({ dhcp: true })], routes: [route] },
    { links: [wire({ dhcp: true, modules: ['impair'] })], routes: [route] },
    ['links'],
    [],
  ],
])('changedKeys: %s', (_, before, after, live, restart) => {
  const found = changedKeys(FEATURES, configOf(before), configOf(after))
  expect([found.live, found.restart.toSorted()]).toEqual([live, restart.toSorted()])
})

it('withKeys copies and removes single keys', () => {
  const [before, after] = [configOf({ tcp: { synBacklog: 9 }, filter: '' }), configOf({ limits: { ttl: 3 } })]
  expect(withKeys(before, after, changedKeys(FEATURES, before, after).live)).toEqual(after)
  expect(withKeys(before, after, ['limits.ttl'])).toEqual({ ...before, limits: { ttl: 3 } })
})

const worker = { member: true, mapreduce: true, jobs: { directory: 'j' }, names: true, dns: true }

it.each<[string, object, object, string[]]>([
  ['only the changed one', worker, { ...worker, mapreduce: { tasks: 2 } }, ['mapreduce']],
  [
    'those that need it',
    worker,
    { ...worker, member: { heartbeatMs: 900 } },
    ['member', 'mapreduce', 'jobs'],
  ],
  ['one that uses a new one', { dns: true }, { dns: true, names: true }, ['dns']],
  ['one that uses a removed one', worker, { ...worker, names: false }, ['dns']],
  ['none that waits for a restart', { names: true, balancer }, { names: { ttlMs: 5_000 }, balancer }, []],
  ["a user's alone", { own: { a: 'a.mjs', b: 'b.mjs' } }, { own: { a: 'a.mjs', b: 'c.mjs' } }, ['b']],
])('restartedServices: %s', (_, before, after, restarted) => {
  const cluster = { name: 'c', store: '10.0.0.1' }
  const [old, next] = [before, after].map(services => configOf({ cluster, services, forwarding: true }))
  expect(restartedServices(FEATURES, old!, next!).toSorted()).toEqual(restarted.toSorted())
})
