/** Losing a store: the rescue from one member, and a centre whose store is restored. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { StoreNode } from '../../../test/support/cli/store-node.ts'
import { until } from '../../../test/support/until.ts'
import { openStore } from '../../store/server/open.ts'

let node: StoreNode
const stops: (() => Promise<unknown>)[] = []
beforeEach(() => {
  node = new StoreNode()
})
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop()
  await node.end()
})

/** @returns a function that stops it */
async function startMember(name: string): Promise<() => Promise<unknown>> {
  const file = join(node.directory, `${name}.yaml`)
  const store = `{directory: ${name}-data, replicated: true, electionMs: 100, segmentBytes: 64KiB, snapshotBytes: 1KiB}`
  writeFileSync(file, `version: 1\nname: ${name}\narena: {size: 16MiB}\nservices: {store: ${store}}\n`)
  const abort = new AbortController()
  const ended = node.run(['node', 'run', file], { signal: abort.signal })
  await until(async () => (await node.run(`node status ${name}`)).code === 0)
  const stop = (): Promise<unknown> => {
    abort.abort()
    return ended
  }
  stops.push(stop)
  return stop
}

it('nodes without links are not told that they share a store', async () => {
  await Promise.all(['lone1', 'lone2'].map(startMember))
  const refused = (name: string) => ({ code: 1, stderr: expect.stringContaining(`${name} has no address`) })
  expect(await node.run('cluster found lone1 lone2')).toMatchObject(refused('lone1'))
  expect(await node.run('cluster found lone1')).toMatchObject({ code: 0 })
  expect(await node.run('cluster add lone1 lone2')).toMatchObject(refused('lone2'))
})

it('kv save --survivor has the snapshot, the log behind it and the groups of a member', async () => {
  const stop = await startMember('m1')
  const [directory, folder] = [join(node.directory, 'm1-data'), join(node.directory, 'rescue')]
  const save = ['kv', 'save', '--survivor', directory, folder]
  expect((await node.run(save)).stderr).toContain('has no data of a store')
  await node.run('cluster found m1')
  await node.run(['kv', 'put', 'm1', 'early', 'x'.repeat(2_000)])
  await until(async () => (await node.run(['journal', 'verify', directory])).stdout.includes('snapshot'))
  await node.run('kv put m1 late 2')
  await node.run('group allow m1 shop stock/')
  await stop()
  expect(await node.run(save)).toMatchObject({
    stdout: `2 keys saved in ${folder}\n`,
    stderr: expect.stringMatching(/may lack acknowledged changes.*1 group/s),
  })
  await node.start()
  await node.run(['kv', 'load', 'n1', folder])
  expect((await node.run('kv get n1 late')).stdout).toBe('2\n')
})

it('a centre reads a restored store again, and not before the load is complete', async () => {
  await node.start(', centre: {leaseMs: 1500}')
  const env = { PUTNEXT_STATE_DIR: node.directory, PUTNEXT_CENTRE: 'n1', PUTNEXT_TICKET_DIR: 'none' }
  const ask = (line: string) => node.run(line, { env })
  const folder = join(node.directory, 'copy')
  await until(async () => (await ask('config set role=web limits.ttl=33')).code === 0)
  await node.run(['kv', 'save', 'n1', folder])
  await until(async () => (await ask('config set role=web limits.ttl=44')).code === 0)

  // A load breaks off at this key.
  const broken = await openStore(join(node.directory, 'broken'))
  await broken.put('centre/loading', '')
  await broken.close()
  expect(await node.run(['kv', 'load', 'n1', join(node.directory, 'broken'), '--replace'])).toMatchObject({
    code: 1,
  })
  await until(async () => (await ask('config export')).stderr.includes('only part of a backup'))
  expect((await node.run(['kv', 'save', 'n1', `${folder}2`])).stderr).toContain('only part of a backup')

  expect(await node.run(['kv', 'load', 'n1', folder, '--replace'])).toMatchObject({ code: 0 })
  await until(async () => (await ask('config export')).stdout.includes('ttl: 33'))
})
