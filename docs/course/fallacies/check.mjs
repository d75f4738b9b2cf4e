import { ok } from 'node:assert/strict'
import { checkNodeConfig } from 'putnext/node'
import { RpcClient, RpcServer, rpcHandler } from 'putnext/rpc'
import { World } from 'putnext/sim'
import { xdrInt } from 'putnext/xdr'

const NAMES = [
  'reliable',
  'latency',
  'bandwidth',
  'secure',
  'topology',
  'administrator',
  'cost',
  'homogeneous',
]
export const labs = Object.fromEntries(
  NAMES.map((name, index) => [name, `../../examples/labs/fallacies/${index + 1}-${name}.yaml`]),
)
export const opening = { filter: { kinds: ['service', 'finding', 'fault'] } }

/** Starts a node at one end of the wire. */
function start(world, name, address, impair) {
  const link = { name: 'w0', driver: 'wire', wire: 'between', addresses: [address], modules: [{ impair }] }
  return world.start(checkNodeConfig({ version: 1, name, links: [link], arena: { size: '4MiB' } }))
}

const SHOP = { name: 'SHOP', program: 0x2000_0300, version: 1 }
const PRICE = { ...SHOP, name: 'PRICE', procedure: 1, isIdempotent: true, argument: xdrInt, result: xdrInt }
const ITEMS = Array.from({ length: 70 }, (_, index) => 100 + index)
const PRICES = ITEMS.map(item => (item * 7) % 1_000)
const PATIENCE_MS = 120_000

/** Runs the student's program against a shop that is 200 ms away, over UDP without retransmissions. */
async function shop({ pricesOf }, loss) {
  const world = new World({ seed: 1 })
  const near = await start(world, 'client', '10.0.0.1/24', { delay: '200ms', loss })
  const server = new RpcServer(await start(world, 'shop', '10.0.0.2/24', {}))
  server.add({ ...SHOP, handlers: [rpcHandler(PRICE, item => PRICES[ITEMS.indexOf(item)])] })
  await world.until(server.listen({ port: 7000 }))
  const place = { address: '10.0.0.2', port: 7000, transport: 'udp', timeoutMs: 1_000, retransmitMs: 8_000 }
  const client = await world.until(RpcClient.connect(near, place))
  const run = { asked: 0, atOnce: 0, atOnceMax: 0 }
  const ask = item => {
    if (!ITEMS.includes(item)) run.stray ??= new Error(`the shop was asked for ${item}, which is no item`)
    run.asked++
    run.atOnceMax = Math.max(run.atOnceMax, ++run.atOnce)
    return client.call(PRICE, run.stray ? ITEMS[0] : item).finally(() => run.atOnce--)
  }
  const ended = (async () => pricesOf([...ITEMS], ask))().then(
    prices => Object.assign(run, { prices, tookMs: world.nowMs }),
    error => Object.assign(run, { error, hasFailed: true }),
  )
  const isLate = (await world.until(Promise.race([ended, world.delay(PATIENCE_MS)]))) === undefined
  if (run.stray) throw run.stray
  if (run.hasFailed && run.atOnceMax === 0) throw run.error
  ok(
    !isLate,
    `no end after two minutes and ${run.asked} questions: give up after TRIES_MAX tries, and use no timer`,
  )
  return run
}

function expectPrices({ prices, error, hasFailed }) {
  if (error?.name === 'RpcError') throw new Error('a packet was lost, and pricesOf gave up: ask again')
  if (hasFailed) throw error
  ok(Array.isArray(prices), 'pricesOf must return an array')
  ok(prices.length === ITEMS.length, `pricesOf returned ${prices.length} prices for ${ITEMS.length} items`)
  const wrong = PRICES.findIndex((price, index) => prices[index] !== price)
  const hint = 'await each answer, and put it at the index of its item'
  ok(wrong === -1, `price ${wrong} is ${prices[wrong]}, and should be ${PRICES[wrong]}: ${hint}`)
}

export const checks = {
  'the network is not reliable: all prices arrive, in order, though packets are lost': async exercise =>
    expectPrices(await shop(exercise, '15%')),

  'latency is not zero: 70 prices take less than 3 seconds': async exercise => {
    const run = await shop(exercise, '0%')
    expectPrices(run)
    ok(
      run.tookMs < 3_000,
      `it took ${Math.round(run.tookMs) / 1_000} s: have more questions under way at once`,
    )
  },

  'bandwidth is not infinite: at most 20 questions are under way, and none is needless': async exercise => {
    const run = await shop(exercise, '0%')
    expectPrices(run)
    ok(run.atOnceMax <= 20, `${run.atOnceMax} were under way: ask the next one when an answer has come`)
    ok(
      run.asked === ITEMS.length,
      `${run.asked} questions for ${ITEMS.length} items: repeat only those that failed`,
    )
  },

  'a shop that is down gives an error, and no wrong prices': async exercise => {
    const { hasFailed, error } = await shop(exercise, '100%')
    ok(hasFailed, 'pricesOf returned although no answer came: throw after TRIES_MAX tries')
    if (error instanceof TypeError || error instanceof ReferenceError) throw error
  },
}
