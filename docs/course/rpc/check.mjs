import { ok } from 'node:assert/strict'
import { checkNodeConfig } from 'putnext/node'
import { RpcClient, RpcServer, rpcHandler } from 'putnext/rpc'
import { World } from 'putnext/sim'
import { xdrArray, xdrInt } from 'putnext/xdr'

export const lab = 'lab.yaml'
export const opening = { filter: { kinds: ['call', 'fault'] } }

/** Starts a node at one end of the wire. */
function start(world, name, address, impair) {
  const link = { name: 'w0', driver: 'wire', wire: 'between', addresses: [address], modules: [{ impair }] }
  return world.start(checkNodeConfig({ version: 1, name, links: [link], arena: { size: '4MiB' } }))
}

const BANK = { name: 'BANK', program: 0x2000_0301, version: 1 }
const PAY = {
  ...BANK,
  name: 'PAY',
  procedure: 1,
  isIdempotent: true,
  argument: xdrArray(xdrInt),
  result: xdrInt,
}
const REFUSED = -1
const TIMEOUT_MS = 300
const TRIES_MAX = 30

/** A bank with the student's handler. Each try of a client is a new call to the RPC layer, which so hides nothing. */
async function openBank({ atMostOnce }, { loss = '0%', payMs = 1 } = {}) {
  const world = new World({ seed: 1 })
  const bank = { balance: 1_000, runs: 0 }
  const tooLittle = new Error('the account has too little')
  const handle = atMostOnce(async amount => {
    bank.runs++
    await world.delay(payMs)
    if (amount > bank.balance) throw tooLittle
    bank.balance -= amount
    return bank.balance
  })
  ok(typeof handle === 'function', 'atMostOnce must return a function, which gets each call')
  const errors = []
  const serve = async ([client, number, amount]) => {
    try {
      const answer = await handle({ client, number, amount })
      ok(
        Number.isInteger(answer),
        `call ${number} got the answer ${answer}: each copy of it must get the balance`,
      )
      return answer
    } catch (error) {
      if (error !== tooLittle) errors.push(error)
      return REFUSED
    }
  }
  const near = await start(world, 'client', '10.0.0.1/24', { delay: '10ms', loss })
  const server = new RpcServer(await start(world, 'bank', '10.0.0.2/24', {}))
  await world.until(server.add({ ...BANK, handlers: [rpcHandler(PAY, serve)] }).listen({ port: 7000 }))
  const place = {
    address: '10.0.0.2',
    port: 7000,
    transport: 'udp',
    timeoutMs: TIMEOUT_MS,
    retransmitMs: 8_000,
  }
  const caller = await world.until(RpcClient.connect(near, place))
  bank.pay = async (client, number, amount) => {
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      const answer = await world.until(caller.call(PAY, [client, number, amount]).catch(() => null))
      if (errors.length > 0) throw errors[0]
      if (answer !== null) return answer
    }
    throw new Error(`call ${number} got no answer in ${TRIES_MAX} tries: answer each copy of a call`)
  }
  return bank
}

export const checks = {
  'over a link that loses packets, 20 payments run 20 times': async exercise => {
    const bank = await openBank(exercise, { loss: '25%' })
    for (let number = 1; number <= 20; number++) {
      const answer = await bank.pay(1, number, 10)
      ok(bank.runs >= number, `payment ${number} did not run: an equal amount does not make it the same call`)
      ok(bank.runs === number, `payment ${number} ran again after its answer was lost: keep the answers`)
      ok(answer === bank.balance, `payment ${number} got the answer ${answer}, and not ${bank.balance}`)
    }
  },

  'a late copy of an old call gets the old answer': async exercise => {
    const bank = await openBank(exercise)
    await bank.pay(1, 2, 10)
    await bank.pay(1, 1, 10)
    ok(bank.runs === 2, 'call 1 arrived after call 2, and did not run: the network may change the order')
    const answer = await bank.pay(1, 2, 10)
    ok(
      bank.runs === 2 && answer === 990,
      'a late copy of call 2 must get 990 again: keep more than the last answer',
    )
  },

  'calls of different clients are different calls': async exercise => {
    const bank = await openBank(exercise)
    await bank.pay(1, 11, 10)
    await bank.pay(2, 11, 10)
    ok(bank.runs === 2, 'call 11 of client 2 was taken for that of client 1: a key needs both numbers')
    await bank.pay(11, 1, 10)
    await bank.pay(1, 12, 10)
    ok(bank.runs === 4, 'two calls got the same key, as 1 and 11 do with 11 and 1: put a sign between them')
  },

  'a copy that arrives while the call still runs does not run': async exercise => {
    const bank = await openBank(exercise, { payMs: 1_000 })
    const answer = await bank.pay(1, 1, 10)
    ok(bank.runs === 1, `a slow payment ran ${bank.runs} times: keep its promise, before you await anything`)
    ok(answer === 990, `the copy got ${answer}, and not 990: let it wait for the call that runs`)
  },

  'a refusal is an answer too': async exercise => {
    const bank = await openBank(exercise)
    ok((await bank.pay(1, 1, 5_000)) === REFUSED, 'pay rejected, so the handler must reject too')
    bank.balance = 9_000
    const isRefused = (await bank.pay(1, 1, 5_000)) === REFUSED
    ok(isRefused && bank.runs === 1, 'a late copy of a refused payment ran, after money had come in')
  },
}
