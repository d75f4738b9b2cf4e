import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { LabDirectory } from '../../state/lab-directory.ts'
import type { Topology } from '../../topology/topology.ts'
import { RealTimeNodes } from './real-time-nodes.ts'

it.each([
  [null, 'a does not run'],
  ['ERR_NOT_FOUND', 'a: refused'],
  ['ERR_BUSY', 'a: refused'],
])('says why a node has no channel, if its answer is %s', async (code, reason) => {
  // The word in the path must not be taken for the answer "there is nothing to upgrade to".
  const state = mkdtempSync(join(tmpdir(), 'upgrade-'))
  const node = createServer((_, response) =>
    response.writeHead(404).end(JSON.stringify({ error: { code, message: 'refused' } })),
  )
  vi.stubEnv('PUTNEXT_STATE_DIR', state)
  onTestFinished(() => {
    node.close().closeAllConnections()
    vi.unstubAllEnvs()
    rmSync(state, { recursive: true })
  })
  mkdirSync(join(state, 'lab'), { mode: 0o700 })
  if (code !== null) await once(node.listen(new LabDirectory('lab').socket('a')), 'listening')
  const nodes = [{ name: 'a', kind: 'stack' }]
  const topology = { name: 'lab', mode: 'netns', nodes, hosts: [] } as unknown as Topology
  await expect(new RealTimeNodes(topology, null, () => {}).channel('a', 'sink')).rejects.toThrow(reason)
})
