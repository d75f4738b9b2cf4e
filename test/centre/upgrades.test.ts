// @module-tag heavy
/** Upgrades of the example shop, with whole nodes in virtual time. */
import { readFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { publicKeyWord, type SigningKey } from '../../src/distributed/trust/signatures/minisign.ts'
import { newSigningKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import { makePackage, type SignedPackage } from '../../src/features/centre/service/package/release.ts'
import { NodeMachines } from '../../src/features/centre/service/server/machine-commands.ts'
import type {
  UpgradeStarted,
  UpgradeStatus,
  UpgradeSummary,
} from '../../src/features/centre/service/upgrade/answers.ts'
import { sendPackage, type UpgradeRequest } from '../../src/features/centre/service/upgrade/send-package.ts'
import { webCall } from '../../src/node/services/http1/client.ts'
import { Prng } from '../../src/stack/base/prng.ts'
import { CentreSite } from '../support/centre.ts'
import { marksOf } from '../support/lab/marked-lab.ts'
import { sized } from '../support/run-size.ts'

const key = newSigningKey()
const STAGES = { watchMs: 2_000, timeoutMs: 30_000 }
const example = (file: string): Buffer =>
  readFileSync(new URL(`../../docs/examples/upgrades/${file}`, import.meta.url))

function shop(
  version: string,
  { source = version, by = key, more = {} }: { source?: string; by?: SigningKey; more?: object } = {},
) {
  const files = { 'main.mjs': example(`shop-${source}.mjs`), 'shop.mjs': example('shop.mjs'), ...more }
  return makePackage({ kind: 'service', name: 'shop', version, files }, by)
}

async function openShops(nodes: number, centres = 1, trust = false) {
  const trusted = [publicKeyWord(key)]
  const site = await CentreSite.open({
    nodes,
    centres,
    trust,
    centre: { trusted },
    own: () => ({ centre: { trusted } }),
  })
  const { world, names } = site
  const at = { centre: 'c1' }
  const command = <Answer>(name: string, request?: unknown, user = 'alice') =>
    site.command<Answer>(name, request, { ...at, user })
  const send = (signed: SignedPackage, options: UpgradeRequest = {}) =>
    sendPackage(command, signed, { ...STAGES, ...options })
  const versions = () => names.map(name => site.status(name)?.packages['shop'])
  const allOn = (version: string) =>
    site.until(() => versions().every(one => one === version) && names.every(name => site.isSettled(name)))
  const last = async () => (await command<UpgradeSummary[]>('upgrade.history')).at(-1)!
  async function ended(): Promise<UpgradeSummary> {
    for (let left = 300; left > 0 && (await last()).endedMs === null; left--) await world.run(1_000)
    return last()
  }
  async function get(name: string): Promise<string> {
    const { body } = await world.until(
      webCall(world.node('core'), new URL(`http://${site.addressOf(name)}:8080/`)),
    )
    return Buffer.from(body).toString().trim()
  }
  expect(await send(await shop('1.0.0'))).toMatchObject({ upgrade: { state: 'stored' } })
  const values = [['services.own.shop', 'package:shop']]
  const { proposal } = await command<{ proposal: string | null }>('config.set', { target: 'all', values })
  if (proposal !== null) await command('config.approve', { id: proposal }, 'bob')
  await allOn('1.0.0')
  site.log.length = 0
  const restarts = () =>
    site.log.filter(line => line.includes(' keeper.restart')).map(line => line.split(' ')[0])
  return { site, world, at, command, send, versions, allOn, last, ended, get, restarts }
}

describe('upgrades', () => {
  it.each([sized(11, 100)])(
    'a bad upgrade that shows in the second stage reaches three of %i nodes, and is taken back',
    async count => {
      const { site, send, ended, allOn, get, restarts } = await openShops(count)
      const marks = marksOf(site.world.node('c1'))
      await send(await shop('1.2.0'))
      expect(await ended()).toMatchObject({
        ...{ state: 'taken-back', stage: 2, reached: 3, expected: count },
        reason: expect.stringMatching(/^n1\d+ fails its checks: .*the shop has no till/),
      })
      await allOn('1.0.0')
      const steps = marks.filter(({ key }) => key === 'shop').map(({ text }) => text)
      expect(steps[0]).toMatch(/^gives shop 1.2.0 to n\d+, in stage 1$/)
      expect(steps.at(-1)).toMatch(/^takes shop 1.2.0 back from n\d+.*no till/)
      expect(restarts().sort()).toEqual(
        site.names
          .toSorted()
          .slice(0, 3)
          .flatMap(name => [name, name]),
      )
      expect(await get('n10')).toBe('welcome to the till: shop 1.0.0 on n10')
      await site.end()
    },
  )

  /** Version 1.1.0 of the shop, with a change in its code. */
  const changedShop = (version: string, from: string, to: string) =>
    shop(version, { source: '1.1.0', more: { 'shop.mjs': example('shop.mjs').toString().replace(from, to) } })

  it('takes back a version that listens on another port, and not the next one', async () => {
    const { site, world, send, ended } = await openShops(2)
    let isCalling = true
    const call = (): void => {
      if (!isCalling) return
      for (const name of site.names)
        webCall(world.node('core'), new URL(`http://${site.addressOf(name)}:8080/`)).catch(() => {})
      world.at(world.nowMs + 1_000, call)
    }
    call()
    await world.run(7_000)
    await send(await changedShop('1.0.1', '8080', '8081'))
    expect(await ended()).toMatchObject({ reached: 1, reason: expect.stringMatching(/^n1 had calls until/) })
    await send(await shop('1.1.0'))
    expect(await ended()).toMatchObject({ state: 'done', hadCalls: true })
    isCalling = false
    await world.run(15_000)
    await site.end()
  })

  it('takes back what only its probe shows', async () => {
    const { site, send, ended } = await openShops(2)
    const probe = 'http://{address}:8080/{node}'
    for (const wrong of ['n1:8080', 'https://{node}/', 'http://me:secret@{node}/'])
      await expect(send(await shop('1.1.0'), { probe: wrong })).rejects.toThrow('must be an http: URL')
    await send(await changedShop('1.0.1', '8080', '8081'), { probe })
    expect((await ended()).reason).toMatch(/^3 of 3 probes failed for n1: .*refused/)
    await send(await changedShop('1.0.2', "'200 OK'", "counters.calls % 2 ? '200 OK' : '500 Oh'"), { probe })
    expect((await ended()).reason).toMatch(/ probes failed for n1: status 500$/)
    await send(await shop('1.1.0'), { probe })
    expect(await ended()).toMatchObject({ state: 'done', reached: 2, hadCalls: true })
    await site.end()
  })

  it('probes with its certificate', async () => {
    const { site, send, ended } = await openShops(1, 1, true)
    await send(await shop('1.1.0'), { probe: 'https://{address}:8080/' })
    expect(await ended()).toMatchObject({ state: 'done', hadCalls: true })
    await site.end()
  })

  it('refuses bad packages before any node changes', async () => {
    const { site, world, command, send, restarts } = await openShops(2)
    const good = await shop('1.1.0')
    const changed = (release: object): SignedPackage => ({
      ...good,
      release: { ...good.release, ...release },
    })
    const cases: [SignedPackage, string][] = [
      [changed({ signature: '' }), 'is not signed'],
      [await shop('1.1.0', { by: newSigningKey() }), 'which is not trusted'],
      [
        { ...good, archive: good.archive.map((byte, at) => (at === 99 ? ~byte : byte)) },
        'does not fit its signature',
      ],
      [changed({ version: '9.0.0' }), 'not the package that the request names'],
      [changed({ bytes: good.release.bytes + 1 }), 'lacks a part'],
      [await shop('0.9.0', { source: '1.1.0' }), 'is older than 1.0.0'],
      [await shop('1.0.0', { source: '1.1.0' }), 'with other contents'],
    ]
    for (const [signed, message] of cases) await expect(send(signed)).rejects.toThrow(message)
    await expect(send(good, { watchMs: -1 })).rejects.toThrow('watchMs')
    await expect(command('upgrade.undo')).rejects.toThrow('no earlier version of shop')
    await expect(command('upgrade.remove', { name: 'shop' })).rejects.toThrow('in use on n1, n2')
    expect(await send(await shop('1.0.0'))).toHaveProperty('unchanged')
    await world.run(5_000)
    expect(restarts()).toEqual([])
    expect(await send(await shop('0.9.0', { source: '1.1.0' }), { isOlderAllowed: true })).toHaveProperty(
      'upgrade',
    )
    await expect(send(good)).rejects.toThrow('has not ended')
    await site.end()
  })

  it('passes over a node that is off, says that it is unknown, and lets it catch up; keeps two archives', async () => {
    const { site, world, command, send, ended, allOn, get } = await openShops(4)
    const random = new Prng(1)
    const large = await shop('1.1.0', {
      more: { 'prices.bin': Uint8Array.from({ length: 600_000 }, () => random.below(256)) },
    })
    await world.losePower('n1')
    const offMs = world.machine('c1').wallMs()
    await send(large)
    expect(await ended()).toMatchObject({ state: 'done', reached: 3 })
    const { groups } = (await command<UpgradeStatus>('upgrade.status')).packages.find(
      ({ name }) => name === 'shop',
    )!
    expect(groups).toMatchObject([
      { runs: '1.0.0', assigned: '1.1.0', nodes: [] },
      { runs: '1.1.0', nodes: ['n2', 'n3', 'n4'] },
    ])
    expect(groups[0]!.unknownSinceMs['n1']).toBeLessThanOrEqual(offMs)
    await site.start('n1')
    await allOn('1.1.0')
    expect(await get('n1')).toBe('welcome to till 1: shop 1.1.0 on n1')

    await send(await shop('1.3.0'))
    expect(await ended()).toMatchObject({
      reached: 1,
      reason: expect.stringContaining('the list of tills is missing'),
    })
    await command('upgrade.undo', STAGES)
    expect(await ended()).toMatchObject({ state: 'done', from: '1.1.0', to: '1.0.0', stage: 3 })
    await allOn('1.0.0')
    const store = await world.until(connectStore(world.node('core'), { address: site.addressOf('store') }))
    const { values } = await world.until(store.list('centre/archive/', { keysOnly: true }))
    // One piece of 1.0.0, three of 1.1.0, and none of 1.3.0.
    expect(values).toHaveLength(4)
    await world.until(store.close())
    await site.end()
  })

  it('takes an upgrade back if a disk is full, or if a person stops it', async () => {
    const { site, world, command, send, ended, allOn, versions } = await openShops(3)
    const { disk } = world.machine('n2')
    disk.settings.sizeBytes = disk.platter.bytes
    await send(await shop('1.1.0'))
    expect(await ended()).toMatchObject({
      state: 'taken-back',
      reason: expect.stringMatching(/^n2 refused it: .*ENOSPC/),
    })
    await allOn('1.0.0')
    disk.settings.sizeBytes = Number.POSITIVE_INFINITY
    await send(await shop('1.1.0'))
    await site.until(() => versions()[1] === '1.1.0')
    await command('upgrade.stop')
    expect((await ended()).reason).toContain('stopped by person:alice')
    expect(versions()).toEqual(['1.0.0', '1.0.0', '1.0.0'])
    await site.end()
  })

  it('takes an upgrade back from a node that refuses one of its values', async () => {
    const { site, command, send, ended, versions } = await openShops(2)
    await send(await shop('1.1.0'), { watchMs: 60_000 })
    await site.until(() => versions()[0] === '1.1.0' && site.isSettled('n1'))
    await site.set('n1', { 'filter.file': '/no/such.nft' })
    await command('upgrade.stop')
    await ended()
    expect(versions()).toEqual(['1.0.0', '1.0.0'])
    expect(site.status('n1')!.refused).toContain('such.nft')
    await site.end()
  })

  it.each([2])('replaces a first version that no node could start', async count => {
    const { site, command, send, ended } = await openShops(count)
    const till = (version: string, start: string) => {
      const files = { 'till.mjs': `export default { start() { ${start} } }` }
      return makePackage({ kind: 'service', name: 'till', version, files }, key)
    }
    await send(await till('1.0.0', 'throw new Error("a typo")'))
    await command('config.set', { target: 'n1', values: [['services.own.till', 'package:till']] })
    await site.until(() => site.status('n1')?.refused?.includes('a typo') === true && site.isSettled('n1'))
    await send(await till('1.0.1', ''))
    expect(await ended()).toMatchObject({ state: 'done', reached: 1 })
    expect(site.status('n1')).toMatchObject({ refused: null, packages: { till: '1.0.1' } })
    await site.end()
  })

  it('rolls out a module on the links of running nodes, and takes back one that cuts its node off', async () => {
    const { site, world, command, send, ended } = await openShops(2)
    const hop = (version: string, put: string) => {
      const source = `import { freemsg, putnext } from 'putnext/streams'
        const put = (q, mp) => ${put}
        export default { name: 'hop', hiwat: 65536, lowat: 0, open() {}, close() {}, read: { put }, write: { put } }`
      return makePackage({ kind: 'module', name: 'hop', version, files: { 'hop.mjs': source } }, key)
    }
    const allOn = (version: string) =>
      site.until(() =>
        site.names.every(name => site.status(name)?.packages['hop'] === version && site.isSettled(name)),
      )
    await send(await hop('1.0.0', 'putnext(q, mp)'))
    await command('config.set', { target: 'n1', values: [['links.eth0.modules', ['package:hop']]] })
    await command('config.set', {
      target: 'n2',
      values: Object.entries({ modules: ['package:hop'], 'links.eth0.modules': ['hop'] }),
    })
    await allOn('1.0.0')
    await send(await hop('1.1.0', 'putnext(q, mp)'))
    expect(await ended()).toMatchObject({ state: 'done', reached: 2 })
    await send(await hop('1.2.0', 'freemsg(mp)'), { timeoutMs: 120_000 })
    expect(await ended()).toMatchObject({ reached: 1, reason: expect.stringContaining('did not reach') })
    await allOn('1.1.0')
    for (const name of site.names)
      expect(world.node(name).status().links).toMatchObject([{ modules: ['hop'] }])
    await site.end()
  })

  it('upgrades all at once only after a second person has approved it, also at the next centre', async () => {
    const { site, world, at, command, send, ended, restarts } = await openShops(4, 2)
    const { proposal: id } = (await send(await shop('1.1.0'), { isAllAtOnce: true })) as { proposal: string }
    await expect(command('upgrade.approve', { id })).rejects.toThrow('cannot approve it')
    await world.kill('c1')
    at.centre = 'c2'
    await world.run(30_000)
    expect(restarts()).toEqual([])
    await command<UpgradeStarted>('upgrade.approve', { id }, 'bob')
    await site.until(() => restarts().length > 0)
    await world.run(500)
    expect(restarts()).toHaveLength(4)
    expect(await ended()).toMatchObject({ state: 'done', approvedBy: expect.stringContaining('bob') })
    await expect(command('upgrade.approve', { id }, 'bob')).rejects.toThrow('no proposal')
    await site.end()
  })

  it('switches a machine that hangs off and on, although the centre dies between the two', async () => {
    const { site, world, at, send, ended, versions } = await openShops(2, 2)
    // Programs do not run in virtual time, so the test is the power switch.
    const switched: string[] = []

    const spy = vi.spyOn(NodeMachines.prototype, 'power').mockImplementation(async (name, action) => {
      if (switched.push(`${name} ${action}`) === 2) throw new Error('the controller is busy')
      return ''
    })
    onTestFinished(() => spy.mockRestore())
    await send(await shop('1.1.0'), { timeoutMs: 20_000 })
    await site.until(() => versions()[0] === '1.1.0')
    world.machine('n1').isPaused = true
    await site.until(() => switched.length === 1)
    await world.losePower('n1')
    await world.kill('c1')
    at.centre = 'c2'
    await site.until(() => switched.length === 3)
    await site.start('n1')
    expect(await ended()).toMatchObject({ state: 'done', reached: 2 })
    expect(switched).toEqual(['n1 off', 'n1 on', 'n1 on'])
    await site.end()
  })
})
