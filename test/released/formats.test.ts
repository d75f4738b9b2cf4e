/** Data whose commands need a network or a minute, or that no command prints. These tests call its readers. */
import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Store } from '../../src/distributed/store/server/store.ts'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { FEATURES } from '../../src/entry/features.ts'
import { isAllowed, parseRule } from '../../src/node/gateway/rules/rules.ts'
import { openRulesFile, readAllowed } from '../../src/node/gateway/rules/rules-file.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { createTimers } from '../../src/stack/machine/deadline.ts'
import { HostMachine } from '../../src/stack/machine/host.ts'
import { loadArms } from '../../src/tools/bench/copies/arm-file.ts'
import { runLine } from '../support/cli/run-line.ts'
import { HERE, inTemporaryFolder, unpack } from './files.mjs'
import { NOT_BUILT, scratchFolder } from './today.ts'

const archiveOf = (set: string): string => join(HERE, '0.4.0/data', set, 'written.tar.gz')

const withSet = (set: string, use: (folder: string) => Promise<void> | void): Promise<void> =>
  inTemporaryFolder(async folder => {
    await unpack(archiveOf(set), folder)
    await use(folder)
  })

describe.each([
  { name: 'putnext-allow.txt', hasOwnRules: false },
  { name: 'own.txt', hasOwnRules: true },
])('the list $name', ({ name, hasOwnRules }) => {
  it('allows its destinations, and no others', () =>
    withSet('rules', folder => {
      const rules = readAllowed([join(folder, name)]).map(rule => parseRule(rule))
      const allows = (address: string, port: number, ...names: string[]): boolean =>
        isAllowed(rules, { protocol: 'tcp', address, port, names })
      const shared = '198.51.100.9'

      expect(allows(shared, 80, 'shop.example')).toBe(true)
      expect(allows(shared, 8080, 'api.example')).toBe(true)
      expect(allows('198.51.100.1', 81)).toBe(true)
      expect(allows('2001:db8::1', 82)).toBe(true)
      expect(allows(shared, 443, 'a.example.org')).toBe(hasOwnRules)
      expect(isAllowed(rules, { protocol: 'udp', address: '10.1.2.3', port: 5009, names: [] })).toBe(
        hasOwnRules,
      )

      expect(allows(shared, 80, 'api.example')).toBe(false)
      expect(allows(shared, 80, 'ads.example')).toBe(false)
      expect(allows(shared, 81)).toBe(false)
      expect(allows('10.1.2.3', 5009)).toBe(false)
    }))

  it('keeps its text, and gains only the rules that it lacks', () =>
    withSet('rules', folder => {
      const file = join(folder, name)
      const before = readFileSync(file, 'utf8')
      expect(openRulesFile(file)(['api.example:8080', 'new.example:80'])).toBe(1)
      expect(readFileSync(file, 'utf8')).toBe(`${before}new.example:80${hasOwnRules ? '\r\n' : '\n'}`)
    }))
})

it.skipIf(NOT_BUILT !== '')(
  titleWithSkipReason('the files of arms describe the same arms', NOT_BUILT),
  async () => {
    const folder = scratchFolder('arms')
    mkdirSync(folder, { recursive: true })
    onTestFinished(() => rmSync(folder, { recursive: true }))
    await unpack(archiveOf('arms'), folder)
    const modules = (...names: string[]) => names.map(name => ({ info: { name } }))
    expect(await loadArms(FEATURES, [join(folder, 'arm.ts'), join(folder, 'all-keys.mjs')])).toMatchObject([
      {
        name: 'private',
        read: 'messages',
        write: 'messages',
        steps: { mtu: 1_500, offload: 'segmentation' },
        connection: modules('private-copy'),
        link: [],
      },
      {
        name: 'all-keys',
        against: 'private',
        read: 'copy',
        write: 'owned',
        steps: { mtu: 9_000, offload: 'checksum' },
        connection: modules('pass'),
        link: [...modules('impair'), { info: { name: 'pass' }, options: { unused: 1 } }],
      },
    ])
  },
)

it('a result with those arms can be compared, arm by arm', () =>
  withSet('arms', async folder => {
    const file = join(folder, 'result.json')
    const line = ['bench', 'compare', '--json', file, file]
    const { code, stdout, stderr } = await runLine({ commands: COMMANDS, groups: GROUPS }, line)
    expect(code, stderr).toBe(0)
    const rows: { name: string; a: { median: number } }[] = JSON.parse(stdout).result.rows
    const medianOf = (wanted: string): number | undefined =>
      rows.find(({ name }) => name === wanted)?.a.median
    // Both arms copy only the data that they receive.
    for (const arm of ['private', 'all-keys']) {
      expect(medianOf(`file-1: ${arm}, copied in user space, bytes per byte`)).toBe(0)
      expect(medianOf(`parse-1: ${arm}, copied in user space, bytes per byte`)).toBe(1)
    }
    expect(medianOf('65536 bytes: private, throughput, Gbit/s')).toBeCloseTo(4.744, 3)
  }))

it("a store of 0.5.0 knows the addresses of another store's members", () =>
  inTemporaryFolder(async folder => {
    await unpack(join(HERE, '0.5.0/data/stores/written.tar.gz'), folder)
    const machine = new HostMachine()
    const { disk, identity: random } = machine.beginLife()
    const time = { clock: machine.clock, timers: createTimers(machine) }
    const place = { disk, folder: join(folder, 'stores/other'), name: 'other' }
    const store = await Store.open({ ...place, found: true, random, ...time })
    const { knownStores, committed } = store.joint
    const addresses = knownStores.map(id => store.joint.addressesOf(id).map(({ address }) => address))
    await store.close()
    // The client knew that store by the name n1.
    expect(addresses.map(some => some.sort())).toEqual([['10.77.1.2', '10.77.2.2', 'n1']])
    expect(committed).toEqual([])
  }))
