/** `kill -9` of a real node with a store at moments of chance, while clients write: PUTNEXT_STORE_KILLS times, 10 by default. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it } from 'vitest'
import { Prng } from '../../../src/stack/base/prng.ts'
import { createNamespace, deleteNamespace, insideNamespace } from '../../../src/stack/host/namespace.ts'
import type { Shim } from '../../../src/stack/host/shim.ts'
import { shim as loaded, missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { until } from '../../support/until.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const reason =
  missing('shim', 'namespaces', 'tun') ||
  (existsSync(here('../../../dist/store/server/server.js')) ? '' : 'dist is not built')
const KILLS = Number(process.env['PUTNEXT_STORE_KILLS'] ?? 10)
const SEED = Number(process.env['PUTNEXT_SEED'] ?? 20_261)
/** A life of a node: so many transactions at the most, and then some time. */
const LIFE_TRANSACTIONS = 40
const LIFE_MS = 50

interface Told {
  readonly done: number
  readonly faults: readonly string[]
}

describe.skipIf(reason !== '')(
  titleWithSkipReason('kill -9 of a node with a store under load', reason),
  () => {
    const shim = loaded as Shim
    const netns = `pxs-${process.pid}`
    const folder = mkdtempSync(join(tmpdir(), 'putnext-store-'))
    const children = new Set<ChildProcess>()

    afterEach(async () => {
      for (const child of children) await end(child)
      deleteNamespace(shim, netns)
      rmSync(folder, { recursive: true, force: true })
    })

    async function end(child: ChildProcess): Promise<void> {
      const ended = once(child, 'exit')
      if (child.exitCode === null && child.signalCode === null && child.kill('SIGKILL')) await ended
      children.delete(child)
    }

    /** @returns the node, and the cases of recovery that it met */
    async function start(): Promise<{ child: ChildProcess; found: string[] }> {
      const child = fork(here('kill-node.mjs'), [netns, join(folder, 'data')], { silent: true })
      children.add(child)
      let said = ''
      for (const stream of [child.stdout!, child.stderr!]) stream.on('data', chunk => (said += String(chunk)))
      await until(() => said.includes('ready') || child.exitCode !== null, 'the node')
      expect(child.exitCode, said).toBe(null)
      return { child, found: [...said.matchAll(/J\d+/g)].map(([id]) => id) }
    }

    it(`${KILLS} times (seed ${SEED}): what was acknowledged is there, once, and nothing half done`, async () => {
      const random = new Prng(SEED)
      const path = createNamespace(shim, netns)
      let node = await start()
      const clients = insideNamespace(shim, path, () => fork(here('kill-clients.mjs')))
      children.add(clients)
      await once(clients, 'message')
      const found = new Map<string, number>()
      let told: Told = { done: 0, faults: [] }
      for (let kill = 0; kill < KILLS; kill++) {
        await end(node.child)
        node = await start()
        for (const id of node.found) found.set(id, (found.get(id) ?? 0) + 1)
        clients.send(random.below(LIFE_TRANSACTIONS))
        ;[told] = (await once(clients, 'message')) as [Told]
        expect(told.faults, `kill ${kill + 1}`).toEqual([])
        if ((kill + 1) % 20 === 0) console.log(`${kill + 1} kills, ${told.done} transactions`)
        await new Promise(resolve => setTimeout(resolve, random.below(LIFE_MS)))
      }
      console.log(`${told.done} transactions, ${KILLS} kills; found: ${JSON.stringify([...found])}`)
      expect(told.done).toBeGreaterThan(KILLS)
    })
  },
)
