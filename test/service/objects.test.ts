/** References to objects on other nodes, in virtual time. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { RpcClient } from '../../src/distributed/rpc/client/client.ts'
import { RpcServer } from '../../src/distributed/rpc/server/server.ts'
import { type RpcService, rpcHandler } from '../../src/distributed/rpc/stub-types.ts'
import { xdrInt, xdrOpaque, xdrVoid } from '../../src/distributed/rpc/xdr/index.ts'
import { parseLab } from '../../src/entry/lab.ts'
import { Objects } from '../../src/features/cluster/service/objects/objects.ts'
import type { RemoteObject } from '../../src/features/cluster/service/objects/remote-object.ts'
import { type Simulation, startSimulation } from '../support/sim/simulation.ts'

const LAB = `version: 1
name: objects
nodes: { bank: , a: , b:  }
links: [{ segment: lan, members: [bank, a, b] }]
`
const ACCOUNT = { program: 0x2000_0301, version: 1 }
const DEPOSIT = {
  ...{ ...ACCOUNT, name: 'DEPOSIT', procedure: 1, isIdempotent: false },
  ...{ argument: xdrInt, result: xdrInt },
}
const BALANCE = { ...DEPOSIT, name: 'BALANCE', procedure: 2, isIdempotent: true, argument: xdrVoid }
/** Answers when the test says so. */
const AUDIT = { ...BALANCE, name: 'AUDIT', procedure: 3 }
/** Makes an account, and answers with a reference to it. */
const OPEN = { ...DEPOSIT, program: 0x2000_0302, name: 'OPEN', argument: xdrVoid, result: xdrOpaque(128) }

const accountOf = (): RpcService => {
  let balance = 0
  return {
    ...{ ...ACCOUNT, name: 'ACCOUNT' },
    handlers: [
      rpcHandler(DEPOSIT, amount => {
        balance += amount
        return balance
      }),
      rpcHandler(BALANCE, () => balance),
      rpcHandler(AUDIT, () => new Promise(resolve => (finishAudit = resolve))),
    ],
  }
}

let lab: Simulation
const objects: Record<string, Objects> = {}
let server: RpcServer
let client: RpcClient
let gone: number
let finishAudit: (result: number) => void
const until = <T>(promise: Promise<T>): Promise<T> => lab.world.until(promise)
const opened = async (by = 'a'): Promise<RemoteObject> =>
  until(objects[by]!.get(await until(client.call(OPEN, undefined))))

beforeEach(async () => {
  gone = 0
  lab = await startSimulation(parseLab('f', LAB, { mode: 'sim' }), {
    log: () => {},
    isSilent: true,
  })
  const addressOf = (name: string) => lab.lab.node(name).config.links[0]!.addresses[0]!.split('/')[0]!
  for (const name of ['bank', 'a', 'b'])
    objects[name] = await until(Objects.open(lab.lab.node(name), { address: addressOf(name) }))
  server = new RpcServer(lab.lab.node('bank'))
  const handlers = [rpcHandler(OPEN, () => objects['bank']!.export(accountOf(), () => gone++))]
  server.add({ name: 'BANK', program: OPEN.program, version: 1, handlers })
  await until(server.listen({ port: 7_000 }))
  const at = { address: addressOf('bank'), port: 7_000, transport: 'tcp' } as const
  client = await until(RpcClient.connect(lab.lab.node('a'), at))
})
afterEach(async () => {
  client.close()
  await until(server.close())
  for (const one of Object.values(objects)) await until(one.close())
  await lab.end()
})

describe('remote objects', () => {
  it('whoever gets a reference calls the object; it is told when the last one has released it', async () => {
    const mine = await opened()
    expect(await until(mine.call(DEPOSIT, 5))).toBe(5)
    const theirs = await until(objects['b']!.get(mine.reference))
    expect(await until(theirs.call(DEPOSIT, 2))).toBe(7)
    await lab.world.run(60_000)
    await until(mine.release())
    await lab.world.run(60_000)
    expect([gone, await until(theirs.call(BALANCE, undefined))]).toEqual([0, 7])
    await until(theirs.release())
    expect(gone).toBe(1)
    await expect(until(theirs.call(BALANCE, undefined))).rejects.toThrow(
      'the object is gone: it was released here',
    )
    await expect(until(objects['b']!.get(mine.reference))).rejects.toMatchObject({ code: 'ERR_NOT_FOUND' })
  })

  it('who dies holds nothing ten seconds later, and a reference that nobody takes up goes, too', async () => {
    const theirs = await opened('b')
    await until(client.call(OPEN, undefined))
    await lab.world.run(5_000)
    expect(gone).toBe(0)
    await lab.world.run(8_000)
    expect(gone).toBe(1)
    void objects['b']!.close()
    delete objects['b']
    await lab.lab.killNode('b')
    await lab.world.run(13_000)
    expect(gone).toBe(2)
    await expect(until(objects['a']!.get(theirs.reference))).rejects.toThrow('the object is gone')
  })

  it('who releases a new object ends it when it is ten seconds old: its reference may be on its way', async () => {
    const mine = await opened()
    await until(mine.release())
    await lab.world.run(9_000)
    await until((await until(objects['b']!.get(mine.reference))).release())
    expect(gone).toBe(0)
    await lab.world.run(4_000)
    expect(gone).toBe(1)
  })

  it('a program that stood still gives holders their time again, and forgets those that died meanwhile', async () => {
    const [mine, theirs] = [await opened(), await opened('b')]
    const reference = await until(client.call(OPEN, undefined))
    await lab.world.run(5_000)
    const bank = lab.world.machine('bank')
    bank.isPaused = true
    void objects['b']!.close()
    delete objects['b']
    await lab.lab.killNode('b')
    await lab.world.run(15_000)
    bank.isPaused = false
    const taken = await until(objects['a']!.get(reference))
    expect([gone, await until(mine.call(DEPOSIT, 5)), await until(taken.call(DEPOSIT, 2))]).toEqual([0, 5, 2])
    await lab.world.run(14_000)
    expect([gone, await until(mine.call(DEPOSIT, 5))]).toEqual([1, 10])
    await expect(until(objects['a']!.get(theirs.reference))).rejects.toThrow('the object is gone')
  })

  it('who was cut off for longer learns that the object is gone', async () => {
    const mine = await opened()
    lab.lab.setPartition([['a'], ['bank', 'b']])
    await lab.world.run(20_000)
    expect([gone, mine.signal.aborted]).toEqual([1, false])
    lab.lab.setPartition(null)
    const hint = { code: 'ERR_NOT_FOUND', hint: 'ask the source of the reference for another one' }
    await expect(until(mine.call(DEPOSIT, 1))).rejects.toMatchObject(hint)
    expect(mine.signal.aborted).toBe(true)
  })

  it.each(['get', 'release'])(
    'who begins to hold it while another one releases it has it: %s first',
    async first => {
      const mine = await opened()
      await lab.world.run(20_000)
      const begin = () => objects['a']!.get(mine.reference)
      const began = first === 'get' ? begin() : null
      const released = mine.release()
      const theirs = await until(began ?? begin())
      await until(released)
      await lab.world.run(20_000)
      expect([await until(theirs.call(DEPOSIT, 5)), gone]).toEqual([5, 0])
      await until(theirs.release())
      expect(gone).toBe(1)
    },
  )

  it('who waits for a node that does not answer any more hears it, and a release does no harm', async () => {
    const [mine, other] = [await opened(), await opened()]
    lab.lab.setPartition([['a', 'b'], ['bank']])
    await until(other.release())
    await lab.world.run(15_000)
    expect(mine.signal.aborted).toBe(false)
    await lab.world.run(10_000)
    const message = 'the object is gone: its node has not answered for 30 s'
    expect(mine.signal.reason).toMatchObject({ code: 'ERR_NOT_FOUND', message })
    await lab.world.run(30_000)
    expect(objects['a']!['peers'].size).toBe(0)
    lab.lab.setPartition(null)
  })

  it('a connection ends when nothing is held and no call runs, and is made again for the next object', async () => {
    const connections = () => objects['bank']!['server'].channelCount
    const mine = await opened()
    const audit = mine.call(AUDIT, undefined, { timeoutMs: 60_000 })
    await until(mine.release())
    await lab.world.run(25_000)
    expect(connections()).toBe(1)
    finishAudit(7)
    expect(await until(audit)).toBe(7)
    await lab.world.run(25_000)
    expect([connections(), objects['a']!['peers'].size]).toEqual([0, 0])
    expect(await until((await opened()).call(DEPOSIT, 5))).toBe(5)
  })

  it('a reference with one bit changed leads nowhere, and an object has only its own procedures', async () => {
    const mine = await opened()
    const forged = mine.reference.slice()
    forged[forged.length - 1]! ^= 1
    await expect(until(objects['b']!.get(forged))).rejects.toThrow('the object is gone')
    await expect(until(objects['b']!.get(forged.subarray(4)))).rejects.toThrow('not a reference to an object')
    await expect(until(mine.call(OPEN, undefined))).rejects.toMatchObject({ status: 'PROC_UNAVAIL' })
  })
})
