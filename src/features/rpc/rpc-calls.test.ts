/** Remote calls for the commands: which port they come from, and how they are given up. */
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { FileSite } from '../../../test/support/nfs/file-site.ts'
import { makeNetHost, type TestHost } from '../../../test/support/socket/host.ts'
import { RpcbindServer } from '../../distributed/rpc/rpcbind/server.ts'
import { RPCBIND_PORT } from '../../distributed/rpc/rpcbind/well-known.ts'
import { type RpcCallLine, reasonOf } from '../../node/control/rpc-messages.ts'
import { TcpListener } from '../../stack/socket/tcp/listener.ts'
import { type RpcCallsRequest, rpcCalls } from './rpc-calls.ts'

const REQUEST: RpcCallsRequest = {
  address: '127.0.0.1',
  transport: 'tcp',
  program: 0x2000_0077,
  version: 1,
  procedure: 0,
  args: '',
  count: 1,
  intervalMs: 0,
  // Longer than a test may take.
  timeoutMs: 3_600_000,
}

it('a refused connection names rpcbind, or the server that rpcbind has named', async () => {
  const host = makeNetHost()
  onTestFinished(() => host.finish())
  const call = () => rpcCalls(host, REQUEST, new AbortController().signal, () => {})
  await expect(call()).rejects.toThrow('no rpcbind listens at 127.0.0.1')
  const rpcbind = await RpcbindServer.start(host)
  const { program, version } = REQUEST
  await rpcbind.here.set({ program, version, netid: 'tcp', address: '127.0.0.1.19.136' }, null)
  await expect(call()).rejects.toThrow('nothing listens at 127.0.0.1 where its rpcbind says')
  await rpcbind.close()
})

describe('node/rpc-calls: given up', () => {
  let host: TestHost
  afterEach(() => host.finish())

  it('while rpcbind, or the server, does not answer: at once, without an error, and nothing is told', async () => {
    host = makeNetHost()
    const silent = TcpListener.open(host.runtime, { port: RPCBIND_PORT })
    const abort = new AbortController()
    const told: unknown[] = []
    setTimeout(() => abort.abort(), 50)
    await rpcCalls(host, REQUEST, abort.signal, line => told.push(line))
    expect(told).toEqual([])
    silent.close()
  })
})

it('"rpc call" takes a privileged port', async () => {
  const site = new FileSite({ insecure: false })
  await site.start()
  onTestFinished(() => site.end())
  const args = Buffer.from('\0\0\0\x05/data\0\0\0').toString('base64')
  const mount = { ...REQUEST, port: 2_049, program: 100_005, version: 3, procedure: 1, args, uid: 0 }
  const lines: RpcCallLine[] = []
  await rpcCalls(site.node, mount, new AbortController().signal, line => lines.push(line))
  // The result begins with the status MNT3_OK.
  expect(lines).toMatchObject([{ result: expect.stringMatching(/^AAAAAA/) }])
})

it('a failed call has the parts of its message, which a node of 0.7.0 does not send', async () => {
  const host = makeNetHost()
  onTestFinished(() => host.finish())
  const rpcbind = await RpcbindServer.start(host)
  const lines: RpcCallLine[] = []
  await rpcCalls(host, { ...REQUEST, port: RPCBIND_PORT }, new AbortController().signal, line =>
    lines.push(line),
  )
  await rpcbind.close()
  const { reason, ...old } = lines[0] as Extract<RpcCallLine, { kind: 'failed' }>
  expect(reason).toEqual({ text: 'the server answered PROG_UNAVAIL' })
  expect(reasonOf(old)).toEqual(reason)
  const message = 'procedure 1 of program 2 version 3: the server denied the call: not you'
  expect(reasonOf({ ...old, message }).denial).toBe('not you')
})
