// @module-tag short
/** A program that uses a store through a node, and that node is gone: it cannot come back, so nothing waits for it. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/index.ts'
import { connectStore } from '../../src/distributed/store/index.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { FAR, NEAR, Pair } from '../ipc/programs.ts'

/** Longer than a test may take: whoever waits for it fails. */
const timeoutMs = 600_000

it.skipIf(missing('shim') !== '').each([false, true])(
  titleWithSkipReason('what is under way fails, and so does what comes later (mapped: %s)', missing('shim')),
  async mapped => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-gone-'))
    const store = { directory: join(directory, 'store'), from: [NEAR] }
    const pair = await Pair.start(mapped ? { mapped } : {}, '32MiB', { store })
    const client = await pair.attach({ mapped })
    const shared = await connectStore(client, { address: FAR, timeoutMs })
    await shared.put('a', '1')
    const calls = await RpcClient.connect(client, { address: FAR, port: 7379, transport: 'tcp', timeoutMs })
    // So that the put waits for a store that may come back.
    await pair.far.close()
    const underWay = expect(shared.put('a', '2')).rejects.toMatchObject({ name: 'RpcError' })
    const down = new Promise(resolve => (client.onDown = resolve))
    await pair.near.close()
    await down
    await underWay
    const gone = { name: 'RpcError', message: expect.stringContaining('attach again when it runs') }
    const failure = await shared.get('a').catch(error => error)
    expect(failure).toMatchObject({ ...gone, mayHaveRun: false })
    // Else a watch would try it a hundred times.
    expect(shared.api.isAway!(failure)).toBe(false)
    await expect(shared.put('a', '3')).rejects.toMatchObject(gone)
    await expect(shared.watch('a').next()).rejects.toMatchObject(gone)
    const nothing = { encode: () => {}, decode: () => null } as never
    const procedure = {
      program: 1,
      version: 1,
      procedure: 0,
      name: 'NULL',
      argument: nothing,
      result: nothing,
    }
    await expect(calls.call(procedure as never, null)).rejects.toMatchObject(gone)
    calls.close()
    await pair.finish()
    rmSync(directory, { recursive: true, force: true })
  },
)
