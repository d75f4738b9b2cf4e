import { describe, expect, it } from 'vitest'
import { startSimulation } from '../../../../test/support/sim/simulation.ts'
import { parseLab } from '../../../entry/lab.ts'
import type { RpcCallLine } from '../../../node/control/rpc-messages.ts'
import { rpcCalls } from '../../rpc/rpc-calls.ts'

const LAB = `version: 1
name: shop
mode: sim
trust: { allow: { rpcbind: [node:a] } }
nodes:
  a: {}
  b: { services: [rpcbind] }
  c: {}
links: [a -- b, b -- c]
`

describe('the calls of "putnext rpc call" through a node with trust', () => {
  it("use TLS and the rule of the port's service, also to look the port up", async () => {
    const simulation = await startSimulation(parseLab('shop.yaml', LAB), {
      log() {},
      isSilent: true,
    })
    const call = async (
      from: string,
      endpoint: { port?: number; transport: 'tcp' | 'udp' },
    ): Promise<RpcCallLine[]> => {
      const lines: RpcCallLine[] = []
      const request = {
        address: '10.77.2.2',
        program: 100_000,
        version: 4,
        procedure: 0,
        args: '',
        count: 1,
        intervalMs: 0,
        timeoutMs: 1_000,
      }
      const done = rpcCalls(
        simulation.lab.node(from),
        { ...request, ...endpoint },
        new AbortController().signal,
        line => lines.push(line),
      )
      await simulation.world.until(done)
      return lines
    }
    expect(await call('a', { transport: 'udp' })).toMatchObject([{ kind: 'answer' }])
    expect(await call('c', { transport: 'tcp', port: 111 })).toMatchObject([
      {
        status: 'AUTH_TOOWEAK',
        message: expect.stringContaining('the service rpcbind does not admit the node c'),
      },
    ])
    expect(simulation.lab.node('b').counters()['tls']).toMatchObject({ handshakes: 3 })
    await simulation.end()
  })
})
