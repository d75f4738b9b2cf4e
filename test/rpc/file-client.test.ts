// @module-tag short
/** How a client of file servers begins, in virtual time. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { nullProcedure } from '../../src/distributed/rpc/client/call.ts'
import { RpcServer } from '../../src/distributed/rpc/server/server.ts'
import { rpcHandler } from '../../src/distributed/rpc/stub-types.ts'
import { Files } from '../../src/features/nfs/client/index.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import { freemsg } from '../../src/stack/streams/mblk/alloc.ts'
import { M_DATA } from '../../src/stack/streams/mblk/types.ts'
import type { ModuleInfo } from '../../src/stack/streams/module.ts'
import { putnext } from '../../src/stack/streams/putnext.ts'
import { World } from './world.ts'

const PORT = 2_049
const NULL = nullProcedure(100_003, 3)

let world: World
beforeEach(() => {
  world = new World({ seed: 1 })
})
afterEach(() => world.finish())

/** @returns what became of it */
async function connect(): Promise<string> {
  const { client, server } = world
  let said = ''
  void Files.connect(client, { host: server.address, port: PORT, path: '/' }).then(
    files => {
      files.close()
      said = 'connected'
    },
    (error: Error) => {
      said = error.message
    },
  )
  await world.pass(60_000, () => said !== '')
  return said
}

describe('nfs-client: the first connection', () => {
  it('what takes connections and is not a file server is told as such', async () => {
    const listener = TcpListener.open(world.server.runtime, { port: PORT })
    expect(await connect()).toBe(
      `the file server at ${world.server.address} port ${PORT} cannot be reached: something takes connections there, but answers no calls`,
    )
    listener.close()
  })

  it('a refused connection is reported without the words of RPC', async () => {
    expect(await connect()).toMatch(/^the file server at \S+ port \d+ cannot be reached: [^:]*refused[^:]*$/)
  })

  it('a server that takes over from one that died just now is waited for', async () => {
    const server = new RpcServer(world.server)
    const { program, version } = NULL
    server.add({ name: 'NFS', program, version, handlers: [rpcHandler(NULL, () => {})] })
    await server.listen({ port: PORT, transports: ['tcp'] })
    /** Nobody has the address yet. */
    const away: ModuleInfo = {
      name: 'away',
      hiwat: 1,
      lowat: 0,
      open: () => ({}),
      close: () => {},
      read: { put: putnext },
      write: { put: (q, mp) => (mp.type === M_DATA && world.nowMs < 11_000 ? freemsg(mp) : putnext(q, mp)) },
    }
    world.client.link!.push(away)
    expect(await connect()).toBe('connected')
    const closed = server.close()
    await world.pass(1_000)
    await closed
  })
})
