/** Who a client is: whoever starts again, or stands beside another of the same configuration, is somebody else. So a call at most once runs for each of them. */

import { afterEach, describe, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { RpcServer } from '../../src/distributed/rpc/server/server.ts'
import { type RpcProcedure, rpcHandler } from '../../src/distributed/rpc/stub-types.ts'
import { xdrInt } from '../../src/distributed/rpc/xdr/index.ts'
import type { NodeConfig } from '../../src/entry/node.ts'
import { checkNodeConfig, Node } from '../../src/entry/node.ts'
import { Wires } from '../../src/node/links/wires.ts'
import { tryShim } from '../../src/stack/host/shim.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { kernelHost } from '../../src/stack/kernel/index.ts'
import type { SocketHost } from '../../src/stack/socket/host.ts'
import { Arena } from '../../src/stack/streams/mblk/arena.ts'
import { NEAR, Pair } from '../ipc/programs.ts'

const ADD: RpcProcedure<number, number> = {
  name: 'ADD',
  program: 0x2000_0099,
  version: 1,
  procedure: 1,
  isIdempotent: false,
  argument: xdrInt,
  result: xdrInt,
}

const closers: (() => unknown)[] = []
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close()
})

/** A server that adds up what it is called with. @returns its port */
async function adder(host: SocketHost): Promise<number> {
  let total = 0
  const server = new RpcServer(host)
  server.add({
    name: 'ADDER',
    program: ADD.program,
    version: 1,
    handlers: [rpcHandler(ADD, amount => (total += amount))],
  })
  closers.push(() => server.close())
  return (await server.listen({ port: 0, transports: ['tcp', 'udp'] }))[0]!.port
}

/** One life of a client: it adds 5, once at the most. */
async function addFive(
  host: SocketHost,
  address: string,
  port: number,
  transport: 'tcp' | 'udp',
): Promise<number> {
  const { program, version } = ADD
  const client = await RpcClient.connect(host, {
    address,
    port,
    transport,
    program,
    version,
    atMostOnce: 'required',
  })
  try {
    return await client.call(ADD, 5)
  } finally {
    client.close()
  }
}

describe.each(['tcp', 'udp'] as const)('rpc: who a client is, over %s', transport => {
  it('a node that starts again with the seed of its file is another client', async () => {
    const shared = { wires: new Wires(), arena: new Arena({ sizeBytes: 32 * 1024 * 1024 }) }
    const config = (name: string, address: string): NodeConfig => {
      const links = [{ name: 'w', driver: 'wire', wire: 'w', addresses: [`${address}/24`] }]
      return checkNodeConfig({ version: 1, name, seed: 7, control: false, links })
    }
    const far = config('server', '10.0.0.1')
    const server = await Node.start({ ...far, links: [] }, shared)
    closers.push(() => server.close())
    const port = await adder(server)
    const totals: number[] = []
    for (let life = 0; life < 3; life++) {
      server.addLink(far.links[0]!)
      const node = await Node.start(config('client', '10.0.0.2'), shared)
      totals.push(await addFive(node, '10.0.0.1', port, transport))
      await node.close()
      server.removeLink('w')
    }
    expect(totals).toEqual([5, 10, 15])
  })

  it.skipIf(tryShim() === null)(
    titleWithSkipReason(
      'programs that attach to one node are clients of their own',
      tryShim() === null ? 'no native addon' : '',
    ),
    async () => {
      const pair = await Pair.start()
      closers.push(() => pair.finish())
      const port = await adder(pair.near)
      const totals: number[] = []
      for (let i = 0; i < 3; i++) totals.push(await addFive(await pair.attach(), NEAR, port, transport))
      expect(totals).toEqual([5, 10, 15])
    },
  )

  it("stacks above the kernel's sockets are clients of their own", async () => {
    const hosts = Array.from({ length: 3 }, () => kernelHost({}))
    closers.push(...hosts.map(host => () => host.close()))
    const port = await adder(hosts[0]!)
    const totals: number[] = []
    for (const host of hosts) totals.push(await addFive(host, '127.0.0.1', port, transport))
    expect(totals).toEqual([5, 10, 15])
  })
})
