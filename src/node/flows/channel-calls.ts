/** The check of a call that arrives on a channel. */

import * as v from 'valibot'
import { checkRequest, port, text, whole } from '../base/check-request.ts'
import type { ChannelCall } from './channel.ts'
import { FLOW_BYTES_MIN, PAIR_CONNECTIONS_MAX, WORKLOAD_FLOWS_MAX } from './orders.ts'

const count = whole(0, Number.MAX_SAFE_INTEGER)
const amount = v.pipe(v.number(), v.finite(), v.minValue(0))
const timestamp = v.pipe(v.number(), v.finite())

const settings = v.strictObject({
  transport: text,
  bitsPerSecond: amount,
  datagramBytes: whole(0, 65_527),
  isPoisson: v.boolean(),
  dscp: whole(0, 63),
  windowBytes: count,
  congestion: v.nullable(v.pipe(v.string(), v.nonEmpty(), v.maxLength(4_096))),
  warmupUs: amount,
  countsFromHandshake: v.boolean(),
})

const table = v.pipe(
  v.array(v.strictTuple([amount, amount])),
  v.check(points => points.at(-1)?.[1] === 1, 'the last share must be 1'),
)

const schedule = v.pipe(
  v.strictObject({
    seed: timestamp,
    pairs: v.pipe(v.array(v.strictTuple([count, count])), v.nonEmpty()),
    count: v.nullable(whole(0, WORKLOAD_FLOWS_MAX)),
    gapUs: amount,
    isPoisson: v.boolean(),
    forUs: v.nullable(amount),
    sizes: v.nullable(v.union([whole(FLOW_BYTES_MIN, Number.MAX_SAFE_INTEGER), table])),
  }),
  v.check(
    ({ count, gapUs, forUs }) =>
      count !== null || (forUs !== null && forUs / gapUs <= WORKLOAD_FLOWS_MAX + 1),
    `a workload has at most ${WORKLOAD_FLOWS_MAX} flows`,
  ),
  v.check(({ sizes, forUs }) => sizes !== null || forUs !== null, 'flows need sizes or forUs'),
)

const naming = v.exactOptional(v.strictObject({ name: v.string(), isNumbered: v.boolean() }))
const connections = v.exactOptional(whole(1, PAIR_CONNECTIONS_MAX))
const anyOrder = { settings, beginUs: timestamp, port, naming, connections }

const sourceOrder = v.pipe(
  v.strictObject({
    ...anyOrder,
    schedule,
    sender: count,
    addresses: v.array(text),
    capBitsPerSecond: amount,
    hasSeededPorts: v.exactOptional(v.boolean()),
  }),
  v.check(
    ({ schedule, addresses }) => schedule.pairs.every(([, receiver]) => receiver < addresses.length),
    'each receiver needs an address',
  ),
)

const sinkOrder = v.strictObject({
  ...anyOrder,
  forUs: v.nullable(amount),
  isBorrowed: v.boolean(),
  totalFromUs: v.optional(amount),
  patienceUs: v.optional(amount),
})

const numbers = { call: count, end: count }
const optionalText = v.optional(v.string())
const openEntries = { ...numbers, zeroUs: timestamp, namespace: optionalText, host: optionalText }

const call = v.variant('op', [
  v.strictObject({ ...openEntries, op: v.literal('sink'), order: sinkOrder }),
  v.strictObject({ ...openEntries, op: v.literal('source'), order: sourceOrder }),
  v.strictObject({ ...numbers, op: v.picklist(['done', 'close', 'connected']) }),
  v.strictObject({ ...numbers, op: v.literal('begin'), beginUs: timestamp }),
  v.strictObject({ ...numbers, op: v.literal('drain'), expected: count }),
])

/** The type of the result keeps the schema in step with the orders. @throws StackError `ERR_BAD_ARGUMENT` */
export const checkCall = (value: unknown): ChannelCall =>
  checkRequest(call, value) as v.InferOutput<typeof call>
