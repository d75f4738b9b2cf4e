/** Two stores that clients reach on the kernel's sockets, and whose nodes have no link. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { connectStore } from '../../../src/distributed/store/client/remote.ts'
import { commitAmong, commitTogether, type Share } from '../../../src/distributed/store/commit/together.ts'
import { checkNodeConfig, Node } from '../../../src/entry/node.ts'
import { kernelHost } from '../../../src/stack/kernel/host.ts'
import { freePort } from '../../support/free-port.ts'

it('a joint commit is refused with the reason, and the remedy', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-commit-'))
  const port = await freePort()
  const addresses = ['127.0.0.1', '127.0.0.2']
  const nodes = await Promise.all(
    addresses.map((address, at) => {
      const services = { store: { directory: join(folder, address), kernel: true, address, port } }
      return Node.start(checkNodeConfig({ version: 1, name: `n${at}`, control: false, services }))
    }),
  )
  const stores = await Promise.all(addresses.map(address => connectStore(kernelHost(), { address, port })))
  const shares = () =>
    stores.map((store): Share => {
      const txn = store.begin()
      txn.put('k', 'new')
      return [store, txn]
    }) as [Share, Share]
  const refusal = {
    code: 'ERR_NOT_SUPPORTED',
    mayHaveRun: false,
    message: expect.stringContaining('"kernel: true"'),
    hint: expect.stringContaining('join the nodes by a link'),
  }
  try {
    await expect(commitTogether(...shares())).rejects.toMatchObject(refusal)
    await expect(commitAmong('e3pc', ...shares())).rejects.toMatchObject(refusal)
    for (const store of stores) expect(await store.get('k')).toBe(null)
  } finally {
    for (const part of [...stores, ...nodes]) await part.close()
    rmSync(folder, { recursive: true })
  }
})
