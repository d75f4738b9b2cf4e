/** Settings of a listener that changes them while it listens hold for the connections to come, on every kind of stack. */

import { describe, expect, it } from 'vitest'
import { tryShim } from '../../src/stack/host/shim.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import type { Runtime } from '../../src/stack/streams/runtime.ts'
import { FAR, NEAR, Pair } from '../ipc/programs.ts'

/** What a connection has that comes after the change. */
async function acceptedWith(listening: Runtime, connecting: Runtime): Promise<unknown> {
  const listener = TcpListener.open(listening, { port: 0, address: NEAR })
  if (!listener.isOpen)
    await new Promise<void>(resolve => {
      listener.onOpen = () => resolve()
    })
  listener.set({ ttl: 99, noDelay: true })
  expect(() => listener.set({ ttl: 4_711 })).toThrow(expect.objectContaining({ code: 'ERR_BAD_ARGUMENT' }))
  // Its node may be in another process, and takes what it is told in order: when it answers this, it has heard.
  const refused = TcpConnection.connect(listening, { address: FAR, port: 9 })
  await new Promise<void>(resolve => {
    refused.onClosed = () => resolve()
  })
  refused.close()
  const accepted = new Promise<TcpConnection>(resolve => {
    listener.onConnection = () => {
      const connection = listener.accept()
      if (connection !== null) resolve(connection)
    }
  })
  const client = TcpConnection.connect(connecting, { address: NEAR, port: listener.local.port })
  const connection = await accepted
  const { ttl, noDelay, cork } = connection.settings
  connection.close()
  client.close()
  listener.close()
  return { ttl, noDelay, cork }
}

describe.skipIf(tryShim() === null)(
  titleWithSkipReason('tcp: settings of a listener', tryShim() === null ? 'no native addon' : ''),
  () => {
    it.each(['node', 'plain', 'mapped'])('%s', async how => {
      const pair = await Pair.start({ mapped: how === 'mapped' })
      const listening = how === 'node' ? pair.near : await pair.attach({ mapped: how === 'mapped' })
      expect(await acceptedWith(listening.runtime, pair.far.runtime)).toEqual({
        ttl: 99,
        noDelay: true,
        cork: false,
      })
      await pair.finish()
    })
  },
)
