/** RPC with TLS (RFC 9289) between stacks, in virtual time. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { NO_AUTH, type OpaqueAuth } from '../../src/distributed/rpc/auth.ts'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import type { RpcConnectOptions } from '../../src/distributed/rpc/client/options.ts'
import { CallHeader } from '../../src/distributed/rpc/message.ts'
import { LastCredentials, ServerAuth } from '../../src/distributed/rpc/server/auth.ts'
import { ReplyBudget } from '../../src/distributed/rpc/server/cached-reply.ts'
import { RpcServer } from '../../src/distributed/rpc/server/server.ts'
import { SessionTable } from '../../src/distributed/rpc/server/session-table.ts'
import type { RpcServerOptions } from '../../src/distributed/rpc/server/settings.ts'
import { sessionRequest } from '../../src/distributed/rpc/session-wire.ts'
import { AUTH_OK, AUTH_REJECTEDCRED } from '../../src/distributed/rpc/status.ts'
import type { RpcContext } from '../../src/distributed/rpc/stub-types.ts'
import { HeldCredentials } from '../../src/distributed/trust/certificates/held-credentials.ts'
import type { Credentials } from '../../src/distributed/trust/credentials.ts'
import type { AllowRules } from '../../src/distributed/trust/rules.ts'
import { enableTrust } from '../../src/distributed/trust/tls/enable.ts'
import { Stacks } from '../../src/lab/sim/stacks.ts'
import { milliseconds } from '../../src/stack/base/time.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import type { PeerIdentity } from '../../src/stack/transport/trust.ts'
import { intHandler, PROGRAM, serviceOf, VERSION } from '../support/rpc/server-harness.ts'
import { ENGINES, type Engine, RecordedEnd } from '../support/tls-pair.ts'
import { TestAuthority } from '../support/trust.ts'

const HOUR_MS = 3_600_000
const PORT = 4_000
const SERVER = { names: ['10.77.0.2'] }
let stacks: Stacks
let startMs = Date.now()
const authority = new TestAuthority(() => startMs + (stacks?.nowMs ?? 0))

let server: RpcServer
let clients: RpcClient[]
let callers: (PeerIdentity | undefined)[]
let pending: ((value: number) => void)[]
const note = (argument: number, context: RpcContext): number => {
  callers.push(context.principal.identity)
  return argument + 1
}
const QUICK = intHandler(1, note)
const SLOW = intHandler(2, (_argument, context) => {
  context.stepAside()
  return new Promise<number>(resolve => pending.push(resolve))
})

beforeEach(() => {
  startMs = Date.now()
  stacks = new Stacks({ arena: { sizeBytes: 8 * 1024 * 1024 } })
  ;[clients, callers, pending] = [[], [], []]
})
afterEach(async () => {
  for (const client of clients) client.close()
  await until(server.close())
  expect(stacks.errors).toEqual([])
  stacks.close()
  stacks.arena.assertWhole()
})

/** Runs the stacks until the promise settles. */
async function until<T>(promise: Promise<T>): Promise<T> {
  let isSettled = false
  void Promise.allSettled([promise]).then(() => {
    isSettled = true
  })
  for (let step = 0; step < 2_000 && !isSettled; step++) {
    stacks.settle()
    await new Promise(setImmediate)
    if (step > 3 && !isSettled) stacks.advance(milliseconds(10))
  }
  if (!isSettled) throw new Error('nothing settled the promise')
  return promise
}

async function serve(
  own: Credentials | null,
  allow: AllowRules = {},
  options: RpcServerOptions = {},
  engine?: Engine,
) {
  if (own !== null) enableTrust(stacks.server.runtime, own, { allow, engine })
  server = new RpcServer(stacks.server, options).add(serviceOf([QUICK, SLOW]))
  await until(server.listen({ port: PORT }))
}

async function connect(own: Credentials | null, options: Partial<RpcConnectOptions> = {}, engine?: Engine) {
  if (own !== null) enableTrust(stacks.client.runtime, own, { engine })
  const place = { address: '10.77.0.2', port: PORT, program: PROGRAM, version: VERSION }
  clients.push(await RpcClient.connect(stacks.client, { ...place, transport: 'tcp', lazy: true, ...options }))
  const client = clients.at(-1)!
  return { client, call: (argument = 1) => until(client.call(QUICK.procedure, argument)) }
}

describe.each(ENGINES)('RPC with TLS and the engine %s', engine => {
  it.each([{}, { atMostOnce: true }, { transport: 'udp' as const }])(
    'gives a handler the identity of its caller: %o',
    async options => {
      await serve(authority.credentials('n2', SERVER), {}, {}, engine)
      const { call } = await connect(
        authority.credentials('person:alice', { groups: ['admins'] }),
        options,
        engine,
      )
      expect([await call(1), await call(2)]).toEqual([2, 3])
      expect(callers).toMatchObject(Array(2).fill({ kind: 'person', name: 'alice', groups: ['admins'] }))
      const stream = [...stacks.server.runtime.streams].find(({ modules }) => modules.includes('tls'))!
      expect([stream.modules, stream.find('tls').state.protocol]).toEqual([['rpcmod', 'tls'], 'sunrpc'])
    },
  )

  it('a caller with a bad certificate learns the reason, even if the rule says anyone', async () => {
    await serve(authority.credentials('n2', SERVER), { rpc: ['anyone'] }, {}, engine)
    const old = authority.credentials('person:bob', { nowMs: startMs - 100 * HOUR_MS })
    const { call } = await connect(old, { atMostOnce: 'required' }, engine)
    await expect(call()).rejects.toMatchObject({
      code: 'ERR_ACCESS',
      mayHaveRun: false,
      message: expect.stringMatching(/ticket of "bob" expired/),
      hint: expect.stringMatching(/putnext login/),
    })
    expect(callers).toEqual([])
  })
})

describe('RPC on a stack with trust', () => {
  it("admits an old client again once the server's clock is corrected", async () => {
    let errorMs = 0
    const own = authority.issue('n2', SERVER)
    await serve(new HeldCredentials({ roots: authority.root.chain, own, wallMs: () => startMs + errorMs }))
    const { client, call } = await connect(authority.credentials('person:bob'))
    errorMs = 100 * HOUR_MS
    await expect(call()).rejects.toMatchObject({ message: expect.stringMatching(/expired/) })
    errorMs = 0
    stacks.advance(milliseconds(5_000))
    expect([await call(), client.counters.connections]).toEqual([2, 2])
  })

  it('applies the rule of the program to each call, so that a revocation reaches open connections', async () => {
    const rule = (program: number) => (program === PROGRAM ? 'counter' : undefined)
    await serve(authority.credentials('n2', SERVER), { counter: ['group:admins'] }, { rule })
    await expect((await connect(authority.credentials('n1'))).call()).rejects.toMatchObject({
      status: 'AUTH_TOOWEAK',
      message: expect.stringMatching(/the service counter does not admit the node n1/),
      hint: expect.stringMatching(/add node:n1.*trust.allow.counter/),
    })
    const admin = authority.credentials('person:carol', { groups: ['admins'] })
    const { call } = await connect(admin)
    expect(await call()).toBe(2)
    authority.revoke(admin.own!)
    await expect(call()).rejects.toThrow(/was revoked/)
    expect([callers.length, server.counters['denied-trust']]).toEqual([1, 2])
  })

  it('refuses plain text with AUTH_TOOWEAK, and sends the reason only over TCP', async () => {
    await serve(authority.credentials('n2', SERVER))
    await expect((await connect(null)).call()).rejects.toMatchObject({
      status: 'AUTH_TOOWEAK',
      message: expect.stringMatching(/only over TLS/),
    })
    await expect((await connect(null, { transport: 'udp' })).call()).rejects.toThrow(
      /denied the call: AUTH_TOOWEAK/,
    )
    await expect((await connect(authority.credentials(null))).call()).rejects.toThrow(
      /only callers with a certificate/,
    )
    expect(callers).toEqual([])
  })

  it('admits plain text if the rule says anyone', async () => {
    await serve(authority.credentials('n2', SERVER), { open: ['anyone'] }, { rule: 'open' })
    for (const transport of ['tcp', 'udp'] as const)
      expect(await (await connect(null, { transport })).call()).toBe(2)
    expect(callers).toEqual([undefined, undefined])
  })

  it('never falls back to plain text', async () => {
    await serve(null)
    await expect((await connect(authority.credentials('n1'))).call()).rejects.toMatchObject({
      outcome: 'refused',
      message: expect.stringMatching(/10.77.0.2:4000 does not offer RPC with TLS/),
      hint: expect.stringMatching(/trust.plain/),
    })
    expect([callers, server.counters.calls]).toEqual([[], 1])
  })

  it('refuses a server whose certificate is for another address', async () => {
    await serve(authority.credentials('n3', { names: ['10.77.0.3'] }))
    await expect((await connect(authority.credentials('n1'))).call()).rejects.toThrow(
      /not valid for 10.77.0.2/,
    )
  })

  it('RFC 9289 §4.1: answers the probe, and a call in plain text behind it does not run', async () => {
    await serve(authority.credentials('n2', SERVER), { rpc: ['anyone'] })
    const record = (...words: number[]) =>
      Buffer.from(Uint32Array.of(0x8000_0000 + 4 * words.length, ...words).buffer).swap32()
    const raw = new RecordedEnd(
      TcpConnection.connect(stacks.client.runtime, { address: '10.77.0.2', port: PORT }),
      null,
      { role: 'client' },
    )
    raw.send(
      Buffer.concat([
        record(7, 0, 2, PROGRAM, VERSION, 0, 7, 0, 0, 0),
        record(8, 0, 2, PROGRAM, VERSION, 1, 0, 0, 0, 0, 5),
      ]),
    )
    stacks.advance(milliseconds(100))
    expect(callers).toEqual([])
    expect(server.counters['tls-probes']).toBe(1)
    const probing = new RecordedEnd(
      TcpConnection.connect(stacks.client.runtime, { address: '10.77.0.2', port: PORT }),
      null,
      { role: 'client' },
    )
    probing.send(record(7, 0, 2, PROGRAM, VERSION, 0, 7, 0, 0, 0))
    stacks.advance(milliseconds(100))
    expect(probing.received).toEqual(record(7, 1, 0, 0, 8, 0x53544152, 0x54544c53, 0))
  })

  it.each([{}, { atMostOnce: true }])(
    'no call fails when both ends renew and the first certificates expire: %o',
    async options => {
      const [mine, theirs] = [authority.credentials('n1'), authority.credentials('n2', SERVER)]
      await serve(theirs)
      const { client, call } = await connect(mine, { ...options, timeoutMs: Number.POSITIVE_INFINITY })
      const waiting = client.call(SLOW.procedure, 0)
      for (let round = 0; round < 3; round++) {
        expect(await call(round)).toBe(round + 1)
        startMs += 16 * HOUR_MS
        ;[mine.own, theirs.own] = [authority.issue('n1'), authority.issue('n2', SERVER)]
      }
      expect(new Set(callers.map(caller => caller!.serial)).size).toBe(3)
      pending[0]!(42)
      expect(await until(waiting)).toBe(42)
      stacks.advance(milliseconds(100))
      // One connection and the UDP port remain.
      expect([pending.length, server.channelCount, client.counters['connections-lost']]).toEqual([1, 2, 0])
    },
  )

  it('a client reconnects when only the server has renewed, and refuses one that has not', async () => {
    const theirs = authority.credentials('n2', SERVER)
    await serve(theirs)
    const { call } = await connect(authority.credentials('n1', { lifetimeMs: 1_000 * HOUR_MS }))
    await call()
    startMs += 30 * HOUR_MS
    await expect(call()).rejects.toThrow(/certificate of "n2" expired/)
    theirs.own = authority.issue('n2', SERVER)
    expect(await call()).toBe(2)
  })

  it("a session's handle and request are of no use to another identity", async () => {
    await serve(null)
    const limits = { maxSessions: 4, windowCalls: 4, maxReplyBytes: 1_000, idleUs: 1e9, secretWord: () => 1 }
    const auth = new ServerAuth(new SessionTable(limits, new ReplyBudget(1_000, 4)), null, () => {})
    const check = (name: string, serial: string, credentials: OpaqueAuth): number => {
      const connection = new LastCredentials()
      connection.identify({ kind: 'node', name, serial, groups: [], untilMs: 0 })
      return auth.check(
        connection,
        Object.assign(new CallHeader(), { credentials, verifier: NO_AUTH }),
        null,
        0,
      )
    }
    const request = sessionRequest({
      clientId: '00000000000000000000000000000001',
      boot: 1,
      credentials: null,
    })
    check('n1', '1', request)
    const handle = auth.verifier
    expect([check('n1', '2', handle), check('n2', '3', handle)]).toEqual([AUTH_OK, AUTH_REJECTEDCRED])
    check('n2', '3', request)
    expect(auth.verifier).not.toEqual(handle)
  })
})
