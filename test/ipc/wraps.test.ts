// @module-tag short
/** An attached program goes on when the numbers on its port start over. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { ClientPort } from '../../src/stack/ipc/client-port.ts'
import type { IpcClient } from '../../src/stack/ipc/index.ts'
import type { IpcAgent } from '../../src/stack/ipc/node/agent.ts'
import type { IpcConnection } from '../../src/stack/ipc/node/connection.ts'
import type { RemoteConnection } from '../../src/stack/ipc/remote-connection.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { until } from '../support/until.ts'
import { echo, exchange, FAR, NEAR, noise, Pair, sha } from './programs.ts'

const reason = missing('shim')

describe.skipIf(reason !== '')(titleWithSkipReason('ipc: numbers that wrap', reason), () => {
  let pair: Pair
  let client: IpcClient
  let port: ClientPort
  let agent: IpcAgent

  beforeEach(async () => {
    pair = await Pair.start()
    client = await pair.attach()
    port = (client as unknown as { port: ClientPort }).port
    agent = [...(pair.near.ipc as unknown as { clients: Map<IpcAgent, unknown> }).clients.keys()][0]!
  })

  afterEach(() => pair.finish())

  it('connections in both directions, while the first streams stay open', async () => {
    const [own, far] = [echo(client.runtime, 7), echo(pair.far.runtime, 7)]
    const bytes = noise(1_000)
    const both = async (): Promise<void> => {
      const outward = TcpConnection.connect(client.runtime, { address: FAR, port: 7 })
      expect((await exchange(outward, bytes)).hash).toBe(sha(bytes))
      const inward = TcpConnection.connect(pair.far.runtime, { address: NEAR, port: 7 })
      expect((await exchange(inward, bytes)).hash).toBe(sha(bytes))
    }
    await both()
    port['ownId'] = 2 ** 31 - 3
    agent['ownId'] = 2 ** 31 - 4
    for (let i = 0; i < 3; i++) await both()
    // The listener still has number 1.
    expect([port['ownId'], agent['ownId']]).toEqual([5, 4])
    own.close()
    far.close()
  })

  it('questions about names', async () => {
    port.names['next'] = 2 ** 31 - 1
    const first = await client.findName!('far.lan')
    expect(first).toHaveLength(1)
    expect(await client.findName!('far.lan')).toEqual(first)
  })

  it.each([2 ** 31, 2 ** 32])('requests and urgent data of a connection after %i bytes', async bytes => {
    const listener = TcpListener.open(pair.far.runtime, { port: 7 })
    const connection = TcpConnection.connect(client.runtime, { address: FAR, port: 7 })
    let accepted: TcpConnection | null = null
    await until(() => (accepted ??= listener.accept()) !== null)
    const far = accepted as unknown as TcpConnection
    const remote = port['streams'].get(1) as RemoteConnection
    remote['requests']['next'] = bytes - 1
    for (let i = 0; i < 2; i++) expect(await connection.stream.ioctl('tcp.info')).toHaveProperty('state')
    remote['received'] = remote['readThen'] = bytes + 1
    ;(agent['streams'].get(1) as IpcConnection)['sent'] = (bytes + 1) | 0
    expect(connection.urgentAhead).toBe(0)
    far.writeUrgent(noise(5))
    await until(() => connection.urgentAhead !== 0)
    expect(connection.urgentAhead).toBe(5)
    for (const each of [connection, far, listener]) each.close()
  })
})
