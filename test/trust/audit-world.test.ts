/** The audit log of a node in virtual time. */

import { expect, it } from 'vitest'
import { readIfExists } from '../../src/distributed/base/whole-file.ts'
import { connectStore } from '../../src/distributed/store/index.ts'
import { auditFileName } from '../../src/distributed/trust/audit/entry.ts'
import { verifyAudit } from '../../src/distributed/trust/audit/verify.ts'
import { checkNodeConfig } from '../../src/entry/node.ts'
import { World } from '../../src/entry/sim.ts'
import { TestAuthority } from '../support/trust.ts'

it('has an entry for every key in the store, after a kill and a loss of power in the middle of writes', async () => {
  const world = new World()
  const authority = new TestAuthority(() => world.machine('n1').wallMs())
  const configOf = (name: string, holder: string, address: string, more = {}) =>
    checkNodeConfig({
      ...{ version: 1, from: 'anyone', name, arena: { size: '8MiB' }, ...more },
      links: [{ name: 'w', driver: 'wire', wire: 'w', addresses: [`${address}/24`] }],
      trust: authority.config(holder, { groups: ['root'], names: [address] }),
    })
  const server = configOf('n1', 'node:n1', '10.0.0.1', {
    audit: { directory: '/audit' },
    services: { store: { directory: '/store' } },
  })
  await world.start(server)
  const client = await world.start(configOf('desk', 'person:alice', '10.0.0.2'))
  const store = await world.until(connectStore(client, { address: '10.0.0.1' }))
  const keys: string[] = []
  for (const end of ['kill', 'losePower'] as const) {
    const put = async (key: string): Promise<void> => {
      await store.put(key, 'v')
      keys.push(key)
    }
    const writers = [1, 2, 3].map(async writer => {
      for (let at = 0; at < 8; at++) await put(`${end}/${writer}/${at}`)
    })
    await world.run(2)
    expect(keys.length % 24).toBeGreaterThan(0)
    await world[end]('n1')
    await world.start(server)
    await world.until(Promise.all(writers))
  }
  await world.until(store.close())
  const name = auditFileName(1)
  const bytes = (await world.until(readIfExists(world.node('n1').disk, `/audit/${name}`, 2 ** 24)))!
  expect(
    verifyAudit([{ name, read: () => bytes }], { roots: authority.root.chain, isComplete: true }).fault,
  ).toBeNull()
  for (const key of keys)
    expect(bytes.toString()).toMatch(new RegExp(`"by":"person:alice","proof":"signed".*"put":"${key}"`))
  await world.end()
})
