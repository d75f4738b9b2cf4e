/** Schemas of the control port's requests that change or capture a node's plumbing and filters. */

import * as v from 'valibot'
import { text } from '../base/check-request.ts'
import { FAULT_POLICIES } from '../base/fault-policy.ts'

const options = v.optional(v.unknown())
/** True if a lab makes the change for a fault, which it checks and reports itself. */
const fault = v.optional(v.boolean())

/** Overrides the module's own `onFault`. */
const onFault = v.optional(v.picklist(FAULT_POLICIES, 'must be "remove" or "stop"'))

const push = v.strictObject({ op: v.literal('push'), stream: text, module: text, options, onFault })
const insert = v.strictObject({
  op: v.literal('insert'),
  stream: text,
  module: text,
  below: text,
  options,
  onFault,
  fault,
})
/** True to remove even a module that the link needs. */
const force = v.optional(v.boolean())
const remove = v.strictObject({ op: v.literal('remove'), stream: text, module: text, force })
const pop = v.strictObject({ op: v.literal('pop'), stream: text, force })
const configure = v.strictObject({
  op: v.literal('configure'),
  stream: text,
  module: text,
  options: v.unknown(),
  fault,
})
const ioctl = v.strictObject({
  op: v.literal('ioctl'),
  stream: text,
  module: v.optional(text),
  command: text,
  argument: v.optional(v.unknown()),
})
const dismiss = v.strictObject({
  op: v.literal('dismiss'),
  stream: v.optional(text),
  module: v.optional(text),
})
const moduleFile = { file: v.pipe(v.string(), v.nonEmpty()), allowOlder: v.optional(v.boolean()) }
const load = v.strictObject({ op: v.literal('load'), ...moduleFile })
const reload = v.strictObject({ op: v.literal('reload'), ...moduleFile })

/** POST /plumbing */
export const plumbingRequest = v.variant('op', [
  push,
  insert,
  remove,
  pop,
  configure,
  ioctl,
  load,
  reload,
  dismiss,
])

/** POST /inject: packets as Base64, of 65,535 bytes at the most. */
export const injectRequest = v.strictObject({
  stream: text,
  /** Inject below this module instance. Default: the top of the stream. */
  module: v.optional(text),
  direction: v.optional(v.picklist(['up', 'down']), 'up'),
  packets: v.pipe(
    v.array(v.pipe(v.string(), v.nonEmpty(), v.maxLength(87_380), v.base64('must be base64'))),
    v.maxLength(1_000),
  ),
})

/** POST /faults: sets a link's impairment. Null or an omitted value removes it. */
export const faultRequest = v.strictObject({
  link: text,
  impair: v.optional(v.nullable(v.record(v.string(), v.unknown())), null),
})

/** POST /filter: changes the packet filter of the node, or of one link. */
export const filterRequest = v.strictObject({
  /** Commands in the syntax of nft. */
  commands: v.string(),
  /** Name of the commands in messages, such as their file. */
  source: v.optional(v.pipe(v.string(), v.maxLength(4_096)), 'command'),
  /** Begin with an empty rule set. */
  replace: v.optional(v.boolean(), false),
  link: v.optional(text),
})
export type FilterRequest = v.InferOutput<typeof filterRequest>

/** POST /filter/trace */
export const filterTraceRequest = v.strictObject({
  matches: v.optional(v.pipe(v.string(), v.maxLength(4_096)), ''),
  link: v.optional(text),
})
export type FilterTraceRequest = v.InferOutput<typeof filterTraceRequest>

/** POST /capture/start captures to a file. POST /capture returns the capture as the response. */
export const captureRequest = v.strictObject({
  stream: v.optional(text),
  /** Capture below this module instance. Default: the top of the stream. */
  module: v.optional(text),
  snaplen: v.optional(v.pipe(v.number(), v.integer(), v.minValue(64), v.maxValue(262_144))),
  filter: v.optional(v.pipe(v.string(), v.maxLength(1_000))),
  count: v.optional(v.pipe(v.number(), v.integer(), v.minValue(1))),
  /** Duration, at most three weeks. Node's timers hold 31 bits of milliseconds, and longer ones fire immediately. */
  seconds: v.optional(v.pipe(v.number(), v.minValue(0.001), v.maxValue(21 * 24 * 3_600))),
  file: v.optional(v.pipe(v.string(), v.nonEmpty())),
})

/** POST /capture/stop */
export const captureStopRequest = v.strictObject({ id: text })

export type PlumbingRequest = v.InferOutput<typeof plumbingRequest>
export type InjectRequest = v.InferOutput<typeof injectRequest>
export type CaptureRequest = v.InferOutput<typeof captureRequest>
export type FaultRequest = v.InferOutput<typeof faultRequest>
