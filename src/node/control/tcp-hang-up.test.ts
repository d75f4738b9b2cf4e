import { PassThrough } from 'node:stream'
import { expect, it } from 'vitest'
import type { Node } from '../../entry/node.ts'
import { upgradeToStream } from './tcp.ts'

it('control/tcp: no connection is opened for a client that left while the route was loading', async () => {
  const openStream = async (_to: unknown, signal: AbortSignal): Promise<void> => signal.throwIfAborted()
  const node = { network: { openStream } } as unknown as Node
  const url = new URL('http://node/tcp?to=192.0.2.1&toPort=7')
  await expect(upgradeToStream(node, url, new PassThrough().destroy())).rejects.toMatchObject({
    name: 'AbortError',
  })
})
