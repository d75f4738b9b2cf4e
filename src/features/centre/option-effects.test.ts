/** No option of a node file escapes the declaration of what it may do. */
import * as v from 'valibot'
import { describe, expect, it } from 'vitest'
import { FEATURES } from '../../entry/features.ts'
import { checkNodeConfig, Node } from '../../entry/node.ts'
import { nodeSchema } from '../../node/config/schema.ts'
import { declaredServices } from '../../node/config/services.ts'
import { LAZY_MODULES } from '../../node/modules/builtin-modules.ts'
import { optionsWith, withoutSecrets } from '../../node/services/option-effects.ts'
import { isDriver } from '../../stack/streams/module.ts'
import { buildNodeFile, OWN_KEYS } from './service/config/node-file.ts'
import type { TreePath } from './service/config/tree.ts'

interface Form {
  readonly type: string
  readonly wrapped?: Form
  readonly options?: readonly Form[]
  readonly entries?: Readonly<Record<string, Form>>
  readonly item?: Form
  readonly value?: Form
}

/** @param texts - those that the forms around this one accept */
function optionsOf(
  form: Form,
  path: TreePath = [],
  texts = ['/etc/a', '../a'],
): { path: TreePath; takesPath: boolean }[] {
  const accepted = texts.filter(text => v.is(form as unknown as v.GenericSchema, text))
  if (form.wrapped !== undefined) return optionsOf(form.wrapped, path, accepted)
  if (form.type === 'union' || form.type === 'variant')
    return form.options!.flatMap(one => optionsOf(one, path, accepted))
  const any = form.item ?? form.value
  const inner = Object.entries(form.entries ?? (any ? { '*': any } : {}))
  return [
    { path, takesPath: accepted.length > 0 },
    ...inner.flatMap(([key, one]) => optionsOf(one, [...path, key])),
  ]
}

const OPTIONS = optionsOf(nodeSchema(FEATURES) as unknown as Form)
const DECLARED = optionsWith(
  FEATURES,
  'runs',
  'writes',
  'serves',
  'takesWork',
  'choosesWork',
  'secret',
  'commands',
  'foreign',
)
const isIn = (path: TreePath, key: TreePath) => key.every((word, at) => word === path[at])

describe('the effects of options', () => {
  it('are declared by the core or a feature, if only as harmless, for each that accepts a path', () => {
    const harmless = optionsWith(FEATURES, 'harmless').map(key => key.join('.'))
    const declared = [...optionsWith(FEATURES, 'runs', 'writes', 'serves', 'foreign'), ...OWN_KEYS]
    const undeclared = OPTIONS.filter(({ takesPath }) => takesPath)
      .filter(({ path }) => !declared.some(key => isIn(path, key)))
      .map(({ path }) => path.join('.'))
      .filter(key => !harmless.some(one => key === one || key === `${one}.*`))
    expect(undeclared).toEqual([])
  })

  it('are declared only for options that exist', () => {
    const known = OPTIONS.map(({ path }) => path.join('.'))
    const keys = DECLARED.map(key => key.join('.').replace(/(capture|bypass)\.\w+$|(?<=allow\.)[\w-]+$/, '*'))
    expect(keys.filter(key => !known.includes(key))).toEqual([])
  })

  it("are declared for each service that takes a cluster's work", () => {
    const workers = declaredServices(FEATURES).filter(([, { needs = {} }]) => 'member' in needs)
    expect(optionsWith(FEATURES, 'takesWork')).toEqual(
      expect.arrayContaining(workers.map(([name]) => ['services', name])),
    )
  })

  it('are known for each module of Putnext', async () => {
    const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', arena: { size: '1MiB' } }))
    const { registry } = node.runtime
    const names = [...registry.names().filter(name => !isDriver(registry.find(name))), ...LAZY_MODULES]
    await node.close()
    const declared = optionsWith(FEATURES, 'writes').flatMap(key => (key[0] === 'autopush' ? key[3]! : []))
    const withoutFiles = ['ether', 'filter', 'impair', 'integrity', 'null', 'rpcmod']
    expect(names.filter(name => !declared.includes(name)).sort()).toEqual(withoutFiles)
  })
})

describe('a node with modules.trusted', () => {
  const link = { name: 'e', driver: 'ethernet', dhcp: true }
  const trust = { root: 'r', certificate: 'c', key: 'k' }
  const unsigned = { version: 1, name: 'n1', trust, links: [link], cluster: { name: 'a' } }
  const own = { ...unsigned, modules: { trusted: ['k'] } }
  const configOf = (file: object, values: object = {}) =>
    checkNodeConfig(buildNodeFile(FEATURES, { ...file }, { values: { ...values }, local: [] }))
  const directory = '/etc'

  it.each([
    { autopush: { udp: ['null', { capture: { file: 'n1.yaml' } }] } },
    { links: { e: { modules: [{ capture: { file: 'n1.yaml' } }] } } },
    { links: [{ name: 'e', modules: [{ bypass: { folder: '/etc', in: 0, out: 1 } }] }] },
    { links: { e: { leaseFile: 'n1.yaml' } } },
    { links: { e: { memory: { folder: '/etc', in: 0, out: 1 } } } },
    { ipc: 'n1.yaml' },
    { audit: { directory, files: 2 } },
    { services: { files: { directory, port: 81 } } },
    { services: { store: { directory }, witness: { directory }, boot: { directory } } },
    { services: { authority: { directory }, election: { directory, members: { n1: '10.0.0.1' } } } },
  ])('ignores %j from the centre', values => {
    expect(configOf(own, values)).toEqual(configOf(own))
    expect(configOf(unsigned, values)).not.toEqual(configOf(unsigned))
  })

  const member = true
  it.each([
    { member, mapreduce: true },
    { member, jobs: { directory } },
    { nfs: { exports: { a: { directory } }, store: true } },
    { centre: { power: true } },
  ])('keeps the store from which %j takes work, and who may write there', services => {
    const working = { ...own, services }
    const idle = { ...own, services: { member, centre: { power: false } } }
    for (const values of [
      { cluster: { store: '10.0.0.9' } },
      { cluster: { name: 'b', port: 7380 } },
      { services: { member: { store: '10.0.0.9' } } },
      { services: { store: 'etcd://10.0.0.9:2379', etcd: true } },
      { trust: { plain: ['10.0.0.9'] } },
      { trust: { allow: { store: ['node:c1'], jobs: ['node:c1'], centre: ['node:c1'] } } },
    ]) {
      expect(configOf(working, values)).toEqual(configOf(working))
      expect(buildNodeFile(FEATURES, idle, { values, local: [] })).not.toEqual(idle)
    }
  })

  it('takes the size of its jobs, but not their submitters', () => {
    const working = { ...own, services: { member, jobs: { directory } } }
    const values = {
      from: 'anyone',
      services: { jobs: { cpus: 3, submitters: ['10.0.0.9'], from: 'anyone' } },
    }
    const {
      from,
      services: { jobs },
    } = configOf(working, values)
    expect([from, jobs?.from]).toEqual([undefined, undefined])
    expect(jobs).toMatchObject({ cpus: 3, submitters: [] })
  })

  it('takes the other options of a service with its own directory, which the centre may turn off', () => {
    const serving = { ...own, services: { files: { directory: 'www' } } }
    const filesOf = (files: unknown) => configOf(serving, { services: { files } }).services.files
    expect(filesOf({ directory, port: 81, symlinks: 'all' })).toMatchObject({
      ...{ directory: 'www', port: 81, symlinks: 'inside' },
    })
    expect([filesOf(false), filesOf(null)]).toEqual([null, null])
  })

  it('takes modules that name no file, and keeps its rule for nfs', () => {
    const closed = { ...own, trust: { ...trust, allow: { nfs: [] } } }
    const values = { autopush: { tun: [{ impair: { delay: '1ms' } }] }, trust: { allow: null } }
    expect(configOf(closed, values)).toMatchObject({
      autopush: { tun: [{ module: 'impair' }] },
      trust: { allow: { nfs: [] } },
    })
  })
})

it('only options of modules and own services are secrets by their name', () => {
  const plain = {
    hosts: { secret: ['10.0.0.1'] },
    trust: { key: 'n1.key' },
    services: { own: { tokens: { module: './key', publicKey: 'a', maxTokens: 5 } } },
  }
  expect(withoutSecrets(FEATURES, plain)).toEqual(plain)
  expect(
    withoutSecrets(FEATURES, { apiKey: 'a', db: { passwords: ['b'] } }, ['services', 'own', 'shop']),
  ).toEqual({
    apiKey: '(secret)',
    db: { passwords: ['(secret)'] },
  })
})

it.each([
  [
    { password: 123456, passwords: [7] },
    { password: '(secret)', passwords: ['(secret)'] },
  ],
  ['postgres://shop:p@ss:w@db:5432/a@b', 'postgres://shop:(secret)@db:5432/a@b'],
  ['redis://:pw@a,redis://me@example:pw@b', 'redis://:(secret)@a,redis://me@example:(secret)@b'],
  ['https://a/b?api_key=k&page=2&token=t#top', 'https://a/b?api_key=(secret)&page=2&token=(secret)#top'],
  ['ssh://git@[fd00::1]:22/a?publicKey=k', 'ssh://git@[fd00::1]:22/a?publicKey=k'],
  ['http://[fd00::1]:80?from=a@b', 'http://[fd00::1]:80?from=a@b'],
])('shows %j as %j', (given, shown) => {
  expect(withoutSecrets(FEATURES, given, ['services', 'own', 'shop'])).toEqual(shown)
})

it('shows the program of a command, but not its arguments', () => {
  expect(withoutSecrets(FEATURES, { power: { on: ['ipmitool', '-Pa'], timeoutMs: 5 } })).toEqual({
    power: { on: ['ipmitool', '(secret)'], timeoutMs: 5 },
  })
})
