import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { until } from '../../../../../test/support/until.ts'

const node = new StoreNode()
const run = node.run.bind(node)
beforeAll(() => node.start())
afterAll(() => node.end())

it('a node without a store is named, and how it gets one', async () => {
  const file = join(node.directory, 'bare.yaml')
  writeFileSync(file, 'version: 1\nname: bare\narena: {size: 16MiB}\n')
  const stop = new AbortController()
  const ended = run(['node', 'run', file], { signal: stop.signal })
  await until(async () => (await run('node status bare')).code === 0)
  const { code, stderr } = await run('cluster found n1 bare')
  expect(code).toBe(1)
  expect(stderr).toContain('bare has no store on port 7379')
  expect(stderr).toContain('services: {store: {directory: DIRECTORY}}')
  stop.abort()
  await ended
})
