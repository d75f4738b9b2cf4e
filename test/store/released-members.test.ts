/** A store whose members run release 0.6.0 and today's code. The release's `store` folder comes from git. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { foundGroup, Group } from '../../src/distributed/store/client/group.ts'
import { connectStore } from '../../src/distributed/store/client/remote.ts'
import { StoreServer } from '../../src/distributed/store/server/server.ts'
import { World } from '../../src/lab/sim/world.ts'
import { titled } from '../../src/stack/host/testing/requirements.ts'
import { memberConfig, place, routerConfig, text } from './site.ts'

const ROOT = fileURLToPath(new URL('../../', import.meta.url))
const RELEASE = '32da743d3'
const hasRelease = spawnSync('git', ['cat-file', '-e', `${RELEASE}^{commit}`], { cwd: ROOT }).status === 0
const reason = hasRelease ? '' : 'the history of git lacks release 0.6.0'

describe.skipIf(reason !== '')(titled('members of 0.6.0 and of today', reason), () => {
  let folder: string
  let released: typeof StoreServer

  beforeAll(async () => {
    mkdirSync(join(ROOT, 'build'), { recursive: true })
    folder = mkdtempSync(join(ROOT, 'build/released-store-'))
    const input = execFileSync('git', ['archive', RELEASE, 'src/distributed/store'], {
      cwd: ROOT,
      maxBuffer: 2 ** 26,
    })
    execFileSync('tar', ['-x', '-C', folder, '--exclude=*.test.ts'], { input })
    // All below the store is today's, so that both versions run in one virtual world.
    for (const shared of ['src/stack', 'src/distributed/rpc'])
      symlinkSync(join(ROOT, shared), join(folder, shared))
    released = (await import(/* @vite-ignore */ join(folder, 'src/distributed/store/server/server.ts')))
      .StoreServer
  })
  afterAll(() => rmSync(folder, { recursive: true }))

  it.each(['0.6.0', 'today'])(
    '%s founds; the other joins by a snapshot, leads, and opens its files',
    async founder => {
      const [first, second] = founder === 'today' ? [StoreServer, released] : [released, StoreServer]
      const events: string[] = []
      const world = new World({ seed: 3, onEvent: (node, { name }) => void events.push(`${node} ${name}`) })
      const router = await world.start(routerConfig(3))
      const servers = new Map<number, StoreServer>()
      async function start(member: number, version: typeof StoreServer): Promise<void> {
        if (servers.has(member)) {
          await world.until(servers.get(member)!.close())
          await world.stop(`n${member}`)
        }
        const config = memberConfig(member)
        const node = await world.start({ ...config, services: { ...config.services, store: null } })
        const options = { directory: '/store', name: node.name, snapshotBytes: 2_000, segmentBytes: 16_384 }
        const replicated = { address: place(member).address, electionMs: 2_000 }
        servers.set(
          member,
          await world.until(version.start(node, { disk: node.disk, replicated, ...options })),
        )
      }

      await start(1, first)
      await world.until(foundGroup(router, [place(1)]))
      const store = await world.until(connectStore(router, place(1)))
      const group = await world.until(Group.at(router, place(1)))
      const keys: string[] = []
      async function write(): Promise<void> {
        for (let i = 0; i < 30; i++) {
          const key = `k${1_000 + keys.length}`
          await world.until(store.put(key, key.repeat(30)))
          keys.push(key)
        }
      }
      await write()
      await start(2, second)
      await start(3, first)
      await world.until(group.add(place(2)))
      await world.until(group.lead('n2'))
      expect(events).toContain('n2 store.opened')
      await write()
      await world.until(group.add(place(3)))
      await start(1, second)
      await start(2, first)
      for (const name of ['n1', 'n2', 'n3']) {
        await world.until(group.lead(name))
        await write()
        const { values } = await world.until(store.list('k'))
        expect(values.map(({ value }) => text(value))).toEqual(keys.map(key => key.repeat(30)))
      }
      await world.until(store.close())
      group.close()
      for (const server of servers.values()) await world.until(server.close())
      await world.end()
    },
  )
})
