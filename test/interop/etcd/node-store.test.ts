/** A node whose configuration says that its store is kept in etcd. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, describe, expect, it } from 'vitest'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import { checkNodeConfig, Node } from '../../../src/entry/node.ts'
import { ControlPort } from '../../../src/node/control/control.ts'
import {
  createNamespace,
  deleteNamespace,
  insideNamespace,
  netnsPath,
} from '../../../src/stack/host/namespace.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import type { Shim } from '../../../src/stack/host/shim.ts'
import { shim as loaded, missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { Etcd } from '../../support/etcd.ts'

const reason = missing('shim', 'namespaces', 'tun') || (findProgram(['etcd']) === null ? 'no etcd' : '')

const PORT = 2_379
const COMMAND = join(import.meta.dirname, '../../../dist/cli/main.js')
const run = promisify(execFile)

describe.skipIf(reason !== '')(titleWithSkipReason('services.store in etcd', reason), () => {
  const shim = loaded as Shim
  const netns = `pxe-${process.pid}`
  const kernel = '10.77.1.1'
  let etcd: Etcd | null = null
  let node: Node | null = null
  const directory = mkdtempSync(join(tmpdir(), 'putnext-etcd-'))
  afterAll(async () => {
    await node?.close()
    await etcd?.end()
    deleteNamespace(shim, netns)
    rmSync(directory, { recursive: true, force: true })
  })

  it('the node starts before etcd does, and its programs find their store', async () => {
    createNamespace(shim, netns)
    const link = { name: 'tun0', driver: 'tun', netns, addresses: ['10.77.1.2/24'] }
    const links = [{ ...link, kernel: { addresses: [`${kernel}/24`] } }]
    const store = `etcd://${kernel}:${PORT}`
    node = await Node.start(
      checkNodeConfig({ version: 1, from: 'anyone', name: 'n1', links, services: { store } }),
    )
    const inside = <T>(act: () => T): T => insideNamespace(shim, netnsPath(netns), act)
    etcd = await Etcd.start({ address: kernel, port: PORT, inside })
    const client = await connectStore(node, { address: '127.0.0.1' })
    await client.put('a', 'b')
    expect((await client.list('')).values).toMatchObject([{ key: 'a', changes: 1n }])
    await client.close()
    const path = join(directory, 'n1.sock')
    const control = await ControlPort.open(node, { path })
    const members = await run(process.execPath, [COMMAND, 'cluster', 'members', path])
    await control.close()
    expect(members.stdout).toContain('etcdctl member list')
  })
})
