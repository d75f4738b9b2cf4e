// @module-tag long
/** A command that runs for long stays with its store, or continues with a restored one. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it, vi } from 'vitest'
import { runLine } from '../../../../../test/support/cli/run-line.ts'
import { freePort } from '../../../../../test/support/free-port.ts'
import { until } from '../../../../../test/support/until.ts'
import { StoreClient } from '../../../../distributed/store/client/client.ts'
import { isUnavailable } from '../../../../distributed/store/client/unavailable.ts'
import { StoreV1Client } from '../../../../distributed/store/protocol/store-types.ts'
import { COMMANDS, GROUPS } from '../../../../entry/commands.ts'
import { checkNodeConfig, Node } from '../../../../entry/node.ts'
import { resolveNode } from '../../../../node/base/find-node.ts'
import { ControlClient } from '../../../../node/control/client.ts'
import { NodeStoreCaller } from './node-store-caller.ts'
import { PinnedStore } from './pinned-store.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-own-'))
const env = { PUTNEXT_STATE_DIR: directory }
const run = (line: string, signal = new AbortController().signal) =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, { env, signal })
afterAll(() => rmSync(directory, { recursive: true }))

it.each([false, true])('calls reach only the first store and its successor (kernel: %s)', async kernel => {
  const port = await freePort()
  const serving = async (data: string, action: () => Promise<void>): Promise<void> => {
    const file = join(directory, 'n1.yaml')
    const store = { directory: `${data}-${kernel}`, port, ...(kernel && { kernel, address: '127.0.0.1' }) }
    writeFileSync(
      file,
      JSON.stringify({ version: 1, name: 'n1', arena: { size: '16MiB' }, services: { store } }),
    )
    const stop = new AbortController()
    const ended = run(`node run ${file}`, stop.signal)
    try {
      await until(async () => (await kv('list')).code === 0)
      await action()
    } finally {
      stop.abort()
      await ended
    }
  }
  const kv = (command: string, rest = '') =>
    run(`kv ${command} ${kernel ? '127.0.0.1' : 'n1'} --port ${port} ${rest}`.trim())
  const backup = join(directory, `backup-${kernel}`)
  let store!: StoreClient
  await serving('own', async () => {
    const control = kernel ? null : new ControlClient(resolveNode('n1', env))
    const endpoint = kernel ? { addresses: ['127.0.0.1'], port, hint: '' } : { node: 'n1', port }
    store = new StoreClient(
      new StoreV1Client(new NodeStoreCaller(control, endpoint, new AbortController().signal, env)),
    )
    await store.put('name', 'own')
    expect((await kv('save', backup)).code).toBe(0)
  })
  await serving('other', async () => {
    await kv('put', 'name other')
    await expect(store.put('paid', 'yes')).rejects.toMatchObject({ reason: 'other-store', mayHaveRun: false })
    expect((await kv('list')).stdout).toBe('name = other\n')
  })
  await serving('restored', async () => {
    expect(isUnavailable(await store.put('paid', 'yes').catch(error => error))).toBe(true)
    expect((await kv('load', `${backup} --lease-ttl=60s`)).code).toBe(0)
    await store.put('paid', 'yes')
    expect((await kv('list')).stdout).toBe('name = own\npaid = yes\n')
  })
})

const serve = (name: string, port: number): Promise<Node> => {
  const store = { directory: join(directory, name), kernel: true, address: '127.0.0.1', port }
  return Node.start(checkNodeConfig({ version: 1, name, control: false, services: { store } }))
}

it('addresses of different stores are refused, and a member that restarts is not left for a copy', async () => {
  const ports = [await freePort()]
  const nodes = [await serve('first', ports[0]!)]
  ports.push(await freePort())
  const [first, second] = ports.map(port => `127.0.0.1:${port}`)
  const addresses = ports.map(port => ({ address: '127.0.0.1', port }))
  const caller = new NodeStoreCaller(
    null,
    { addresses, port: 0, hint: '' },
    new AbortController().signal,
    env,
  )
  const store = new StoreClient(new StoreV1Client(caller))
  const searches = vi.spyOn(PinnedStore.prototype as unknown as { searchOnce(): unknown }, 'searchOnce')
  try {
    await store.put('name', 'own')
    nodes.push(await serve('second', ports[1]!))
    for (const line of [`kv put ${second},${first} a 1`, `lease run ${second},${first} job -- true`]) {
      const { code, stderr } = await run(line)
      expect([code === 0, stderr]).toEqual([false, expect.stringContaining('serve different stores')])
    }
    expect((await run(`kv list ${second}`)).stdout).toBe('')

    const backup = join(directory, 'copy')
    for (const line of [`kv save ${first}`, `kv load --lease-ttl=60s ${second}`])
      expect((await run(`${line} ${backup}`)).code).toBe(0)
    await nodes.shift()!.close()
    const writing = store.put('paid', 'yes')
    await until(async () => searches.mock.settledResults[0]?.type === 'fulfilled')
    nodes.push(await serve('first', ports[0]!))
    await writing
    expect((await run(`kv list ${first}`)).stdout).toBe('name = own\npaid = yes\n')
  } finally {
    searches.mockRestore()
    for (const node of nodes) await node.close()
  }
})
