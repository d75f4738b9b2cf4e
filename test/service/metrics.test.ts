/** The service `metrics`, and the gauges of the example's alert rules; in virtual time. */
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { expect, it } from 'vitest'
import { foundGroup } from '../../src/distributed/store/client/group.ts'
import { publicKeyWord } from '../../src/distributed/trust/signatures/minisign.ts'
import { newSigningKey } from '../../src/distributed/trust/signatures/secret-key.ts'
import type { Node } from '../../src/entry/node.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { makePackage } from '../../src/features/centre/service/package/release.ts'
import { sendPackage } from '../../src/features/centre/service/upgrade/send-package.ts'
import { webCall } from '../../src/node/services/http1/client.ts'
import { trustOf } from '../../src/stack/transport/trust.ts'
import { memberConfig, place, routerConfig } from '../store/site.ts'
import { CentreSite } from '../support/centre.ts'
import { TestAuthority } from '../support/trust.ts'

function sampleOf(node: Node, series: string): number | null {
  const line = node
    .metrics()
    .split('\n')
    .find(each => each.startsWith(`putnext_${series} `))
  return line === undefined ? null : Number(line.split(' ')[1])
}

it('serves only /metrics, and under trust only with TLS to the callers of its rule', async () => {
  const site = await CentreSite.open({ trust: true })
  const { world } = site
  const get = (url: string, method = 'GET') => {
    const core = world.node('core')
    const trust = url.startsWith('https') ? { trust: trustOf(core.runtime)! } : {}
    return world.until(webCall(core, new URL(url.replace('n1', site.addressOf('n1'))), { method, ...trust }))
  }
  await expect(get('https://n1:7391/metrics')).rejects.toMatchObject({ code: 'ERR_CONN_REFUSED' })
  await site.set('n1', { 'services.metrics': true })
  const { status, body } = await get('https://n1:7391/metrics')
  expect(status).toBe(200)
  expect(Buffer.from(body).toString()).toContain('putnext_node_info{node="n1"')
  expect(await get('https://n1:7391/status')).toMatchObject({ status: 404 })
  expect(await get('https://n1:7391/metrics', 'POST')).toMatchObject({ status: 404 })
  await expect(get('http://n1:7391/metrics')).rejects.toThrow()
  await site.set('n1', { 'trust.allow.metrics': ['person:prometheus'] })
  await expect(get('https://n1:7391/metrics')).rejects.toThrow()
  await site.end()
})

it('a centre has absent nodes and the last upgrade; every alert rule names a metric that exists', async () => {
  const key = newSigningKey()
  const site = await CentreSite.open({
    nodes: 2,
    centres: 2,
    trust: true,
    centre: { trusted: [publicKeyWord(key)] },
  })
  const [active, standby] = [site.world.node('c1'), site.world.node('c2')]
  const ABSENT = 'centre_troubled_nodes{trouble="absent"}'
  const ofCentre = (node: Node) => ['centre_active', 'centre_nodes', ABSENT].map(name => sampleOf(node, name))
  expect(ofCentre(active)).toEqual([1, 2, 0])
  expect(ofCentre(standby)).toEqual([0, null, null])
  await site.world.stop('n2')
  await site.world.run(20_000)
  expect(ofCentre(active)).toEqual([1, 2, 1])
  const files = { 'main.mjs': Buffer.from('export {}') }
  const signed = await makePackage({ kind: 'service', name: 'shop', version: '1.0.0', files }, key)
  await sendPackage((name, request) => site.command(name, request), signed, {})
  expect(sampleOf(active, 'upgrade_state{package="shop",state="stored"}')).toBe(1)
  const tickets = { module: resolve('docs/examples/services/tickets.ts'), directory: '/tickets' }
  const member = await site.world.start(
    checkNodeConfig({
      version: 1,
      name: 'm1',
      arena: { size: '8MiB' },
      services: { stateMachines: { tickets } },
    }),
  )
  const served = active.metrics() + site.world.node('store').metrics() + member.metrics()
  const rules = readFileSync(new URL('../../docs/examples/nodes/alerts.yaml', import.meta.url), 'utf8')
  for (const name of rules.match(/putnext_\w+/g)!) expect(served).toContain(`# TYPE ${name} `)
  await site.end()
})

it('a certificate has its end, and is invalid after it', async () => {
  const world = new World()
  const wallMs = () => world.machine('n1').wallMs()
  const trust = new TestAuthority(wallMs).config('n1', { lifetimeMs: 60_000 })
  const node = await world.start(checkNodeConfig({ version: 1, name: 'n1', arena: { size: '1MiB' }, trust }))
  const leftSeconds = sampleOf(node, 'certificate_expiry_timestamp_seconds')! - wallMs() / 1_000
  expect(Math.abs(leftSeconds - 60)).toBeLessThan(2)
  expect(sampleOf(node, 'certificate_valid')).toBe(1)
  await world.run(62_000)
  expect(sampleOf(node, 'certificate_valid')).toBe(0)
  await world.end()
})

it('a member has a leader only while a majority is up', async () => {
  const world = new World()
  const router = await world.start(routerConfig(2))
  const members = [await world.start(memberConfig(1)), await world.start(memberConfig(2))]
  const all = (name: string) => members.map(node => sampleOf(node, name))
  expect(all('store_has_leader')).toEqual([0, 0])
  await world.until(foundGroup(router, [place(1), place(2)]))
  await world.run(2_000)
  expect(all('store_has_leader')).toEqual([1, 1])
  expect(all('store_is_leader').toSorted()).toEqual([0, 1])
  const [leader, follower] = all('store_is_leader')[0] === 1 ? members : members.toReversed()
  await world.kill(leader!.name)
  await world.run(5_000)
  expect(sampleOf(follower!, 'store_has_leader')).toBe(0)
  await world.end()
})
