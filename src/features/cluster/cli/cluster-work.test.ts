// @module-tag long
/** Clusters, by commands: a node with a store is a member itself. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { StoreNode } from '../../../../test/support/cli/store-node.ts'
import { until } from '../../../../test/support/until.ts'

const node = new StoreNode()
const run = node.run.bind(node)
beforeAll(() => node.start())
afterAll(() => node.end())

it('cluster status and watch: before there is one, with a member, and when that has left', async () => {
  expect(await run('cluster status n1')).toMatchObject({ code: 1 })
  expect((await run('cluster status n1')).stderr).toContain('the store has no cluster')
  const file = join(node.directory, 'n2.yaml')
  // Two nodes of one process have no way to each other: this one has a store of its own, too.
  writeFileSync(
    file,
    'version: 1\nname: n2\narena: {size: 16MiB}\nservices: {store: {directory: data2}, member: {cluster: shop, heartbeatMs: 100}}\n',
  )
  const stop = new AbortController()
  const ended = run(['node', 'run', file], { signal: stop.signal })
  await until(async () => (await run('cluster status n2')).stdout.includes('master n2'))
  const { result } = JSON.parse((await run('cluster status n2 --json')).stdout)
  expect(result).toMatchObject({
    ...{ cluster: 'shop', view: 1, master: 'n2', waiting: [], delegates: {} },
    members: [{ name: 'n2', is: ['master'], heartbeatMs: 100, drops: 0, work: [] }],
  })
  const enough = new AbortController()
  const watched = run('cluster watch n2 --json', { signal: enough.signal })
  // It tells its latency, which is a change.
  await until(async () => /\d ms/.test((await run('cluster status n2')).stdout))
  enough.abort()
  const lines = (await watched).stdout.trim().split('\n')
  expect(JSON.parse(lines[0]!)).toMatchObject({ cluster: 'shop', view: 1 })
  expect(await run('cluster status n2 --cluster x')).toMatchObject({ code: 1 })
  expect((await run('node status n2')).stdout).toContain('member of shop')
  stop.abort()
  expect(await ended).toMatchObject({ code: 0 })
})
