// @module-tag short
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { StreamChannel } from '../../src/distributed/rpc/channel/stream-channel.ts'
import { nullProcedure } from '../../src/distributed/rpc/client/call.ts'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { RpcServer } from '../../src/distributed/rpc/server/server.ts'
import { rpcHandler } from '../../src/distributed/rpc/stub-types.ts'
import { XdrBytes } from '../../src/distributed/rpc/xdr/bytes.ts'
import { storedClientsXdr } from '../../src/features/nfs/service/clients-types.ts'
import { FormerClients } from '../../src/features/nfs/service/former-clients.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { M_DATA } from '../../src/stack/streams/mblk/types.ts'
import type { ModuleInfo } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import { World } from './world.ts'

const [PORT, CLIENT_PORT] = [2_049, 1_000]
const NULL = nullProcedure(100_003, 3)

/** Loses the second packet that is sent. */
const lossy: ModuleInfo<{ sent: number }> = {
  name: 'lossy',
  hiwat: 1,
  lowat: 0,
  open: () => ({ sent: 0 }),
  close: () => {},
  read: { put: putnext },
  write: {
    put: (q, mp) => (mp.type === M_DATA && ++q.state.sent === 2 ? freemsg(mp) : putnext(q, mp)),
  },
}

it('nfs/former-clients: a client that connects while the server connects to it is answered', async () => {
  const world = new World({ seed: 1, poison: true, impair: { delay: '10ms' } })
  const { client: from, server: to } = world
  const directory = mkdtempSync(join(tmpdir(), 'putnext-former-'))
  try {
    const clients = [`${from.address}:${CLIENT_PORT}`]
    const file = join(directory, 'clients')
    writeFileSync(file, new XdrBytes().encode(storedClientsXdr, { format: 1, clients }))
    const server = new RpcServer(to)
    const { program, version } = NULL
    server.add({ name: 'NFS', program, version, handlers: [rpcHandler(NULL, () => {})] })
    await server.listen({ port: PORT, transports: ['tcp'] })
    // Both SYNs are on the way at the same time. The client's SYN-ACK is lost: its first call completes the connection.
    from.link!.push(lossy)
    const place = { address: to.address, port: PORT, localPort: CLIENT_PORT }
    const client = RpcClient.over(from, () => StreamChannel.connect(from, place), true)
    let answer = ''
    void client.call(NULL, undefined, { timeoutMs: 2_000 }).then(
      () => (answer = 'answered'),
      (error: Error) => (answer = error.message),
    )
    const former = new FormerClients(to, file)
    await former.notify(server, PORT)
    await world.pass(5_000, () => answer !== '')
    expect(answer).toBe('answered')
    const ended = [client.close(), server.close(), former.close()]
    await world.pass(1_000)
    await Promise.all(ended)
    await world.finish()
  } finally {
    rmSync(directory, { recursive: true })
  }
})
