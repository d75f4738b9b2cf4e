import { ok } from 'node:assert/strict'
import { checkNodeConfig } from 'putnext/node'
import { RpcClient, RpcServer, rpcHandler } from 'putnext/rpc'
import { World } from 'putnext/sim'
import { xdrBool, xdrHyperNumber, xdrString } from 'putnext/xdr'

export const lab = '../../examples/labs/lease.yaml'
export const opening = { filter: { kinds: ['lease', 'service', 'fault'], key: 'printer' } }

const KEEPER = { name: 'KEEPER', program: 0x2000_0302, version: 1 }
const ACQUIRE = { ...KEEPER, name: 'ACQUIRE', procedure: 1, argument: xdrString(), result: xdrHyperNumber }
const PRINT = { ...KEEPER, name: 'PRINT', procedure: 2, argument: xdrHyperNumber, result: xdrBool }

/** Starts a node at one end of the wire. */
function start(world, name, address) {
  const link = { name: 'w0', driver: 'wire', wire: 'between', addresses: [address] }
  return world.start(checkNodeConfig({ version: 1, name, links: [link], arena: { size: '4MiB' } }))
}

/** The student's keeper as a server. Each call names the second at which it is made. */
async function openKeeper({ makeKeeper }) {
  const keeper = makeKeeper()
  const world = new World({ seed: 1 })
  const acquire = rpcHandler(ACQUIRE, client => {
    const number = keeper.acquire(client, world.nowMs)
    ok(
      Number.isSafeInteger(number) && number >= 0,
      `acquire returned ${number}: return a lease's number, or 0`,
    )
    return number
  })
  const print = rpcHandler(PRINT, number => Boolean(keeper.admits(number, world.nowMs)))
  const errors = []
  const near = await start(world, 'office', '10.0.0.1/24')
  const server = new RpcServer(await start(world, 'keeper', '10.0.0.2/24'), {
    onError: error => errors.push(error),
  })
  await world.until(server.add({ ...KEEPER, handlers: [acquire, print] }).listen({ port: 7000 }))
  const client = await world.until(
    RpcClient.connect(near, { address: '10.0.0.2', port: 7000, transport: 'tcp' }),
  )
  const caller = procedure => async (second, argument) => {
    await world.run(Math.max(0, second * 1_000 - world.nowMs))
    return world.until(client.call(procedure, argument)).catch(error => Promise.reject(errors[0] ?? error))
  }
  return { acquire: caller(ACQUIRE), print: caller(PRINT) }
}

export const checks = {
  'one client at a time has the printer': async exercise => {
    const { acquire, print } = await openKeeper(exercise)
    ok(!(await print(0, 0)), 'the number 0 may print, although it is no lease')
    const anna = await acquire(1, 'anna')
    ok(anna > 0, 'the printer was free, and anna got no lease')
    ok((await acquire(2, 'ben')) === 0, 'ben got a lease while anna had one: return 0')
    ok(await print(3, anna), 'anna has the lease, and may not print')
    ok(!(await print(3, anna + 1)), 'a number that was never given out may print')
  },

  'the lock of a dead holder is broken after its term, and not before': async exercise => {
    const { acquire } = await openKeeper(exercise)
    await acquire(1, 'anna')
    ok((await acquire(10.9, 'ben')) === 0, "ben got a lease at 10.9 s, and anna's lasts from 1 s to 11 s")
    const hint = "a lease must end by itself, and only its holder's calls renew it"
    ok((await acquire(11.1, 'ben')) > 0, `anna has been silent for 10.1 s, and ben still waits: ${hint}`)
  },

  'a holder that renews keeps its lease and its number': async exercise => {
    const { acquire, print } = await openKeeper(exercise)
    const anna = await acquire(0, 'anna')
    for (const second of [6, 12, 18]) {
      ok(
        (await acquire(second, 'anna')) === anna,
        `anna asked again at ${second} s, and must keep her number`,
      )
      ok(
        (await acquire(second + 5, 'ben')) === 0,
        'ben got the lease 5 s after anna renewed it: move its end',
      )
    }
    ok(await print(27, anna), 'anna renewed at 18 s, and may not print at 27 s')
    ok((await acquire(28.1, 'ben')) > 0, 'anna renewed at 18 s, so her lease ends at 28 s: count from nowMs')
  },

  'a holder that wakes up too late is refused': async exercise => {
    const { acquire, print } = await openKeeper(exercise)
    const anna = await acquire(0, 'anna')
    ok(!(await print(11, anna)), "anna's lease ended at 10 s, and she may print at 11 s")
    const ben = await acquire(12, 'ben')
    ok(ben > anna, `ben's lease has the number ${ben}, anna's had ${anna}: each new one must be larger`)
    ok(!(await print(13, anna)), "anna woke up, and printed into ben's pages: compare the numbers")
    ok(await print(13, ben), 'ben has the lease, and may not print')
  },

  'a page from an earlier lease of the same client is refused': async exercise => {
    const { acquire, print } = await openKeeper(exercise)
    const first = await acquire(0, 'anna')
    const second = await acquire(15, 'anna')
    ok(second > first, "anna's lease had ended, so she gets a new one, with a larger number")
    ok(!(await print(16, first)), 'a page that was long under way was printed under the new lease')
  },
}
