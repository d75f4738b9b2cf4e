/** Checks the messages that arrive as JSON. Unknown keys are dropped. */

import * as v from 'valibot'
import { byName } from '../../../../node/services/options.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { type Assignment, type Report, SERVICES_MAX } from './messages.ts'
import { isNodeName } from './settings.ts'

/** A longer sentence or list of a report is cut, so that a node with many problems still reports. */
const MESSAGE_MAX = 1_000
const MESSAGES_MAX = 32
/** Deepest nesting of a node file. Code that merges or prints one is recursive. */
const DEPTH_MAX = 32

const word = v.pipe(v.string(), v.maxLength(255))
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const sentence = v.pipe(
  v.string(),
  v.transform(text => text.slice(0, MESSAGE_MAX)),
)
const sentences = v.pipe(
  v.array(sentence),
  v.transform(list => list.slice(0, MESSAGES_MAX)),
)

const serviceCalls = v.pipe(
  v.array(v.object({ name: sentence, calls: count })),
  v.transform(list => list.slice(0, SERVICES_MAX)),
)

const isShallow = (value: unknown, depth: number): boolean =>
  typeof value !== 'object' ||
  value === null ||
  (depth > 0 && Object.values(value).every(inner => isShallow(inner, depth - 1)))

const nodeFile = v.custom<Record<string, unknown>>(
  value =>
    typeof value === 'object' && value !== null && !Array.isArray(value) && isShallow(value, DEPTH_MAX),
  `must be a mapping of at most ${DEPTH_MAX} levels`,
)

const report = v.object({
  name: v.pipe(v.string(), v.check(isNodeName, 'is not the name of a node')),
  store: v.optional(word),
  life: v.pipe(v.number(), v.finite()),
  version: word,
  address: v.nullable(word),
  labels: byName(word, word),
  own: v.optional(nodeFile),
  seen: v.nullable(word),
  applied: v.nullable(word),
  packages: byName(word, word),
  pending: sentences,
  refused: v.nullable(sentence),
  serving: v.boolean(),
  isUrgent: v.optional(v.boolean()),
  health: v.object({
    problems: sentences,
    calls: count,
    errors: count,
    services: v.optional(serviceCalls),
    memoryBytes: v.optional(count),
  }),
  crashes: v.optional(v.object({ count, reason: sentence })),
})

const assignment = v.object({
  id: word,
  values: nodeFile,
  local: v.array(v.string()),
  packages: v.array(
    v.object({
      kind: v.picklist(['putnext', 'service', 'module']),
      name: word,
      version: word,
      digest: v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/)),
      bytes: v.pipe(count, v.maxValue(2 ** 31 - 1)),
      signature: v.string(),
    }),
  ),
  onTrial: v.boolean(),
  restart: v.number(),
  isBlank: v.optional(v.boolean()),
})

/** @throws StackError `ERR_PROTOCOL` */
export function parseJson(text: string, subject: string): unknown {
  try {
    return JSON.parse(text)
  } catch (cause) {
    throw new StackError('ERR_PROTOCOL', `${subject} is not JSON`, { cause })
  }
}

function parse<T>(schema: v.GenericSchema<unknown, T>, text: string, subject: string): T {
  const result = v.safeParse(schema, parseJson(text, subject), { abortEarly: true })
  if (result.success) return result.output
  const [issue] = result.issues
  const reason = `${v.getDotPath(issue) ?? 'all of it'}: ${issue.message}`.slice(0, MESSAGE_MAX)
  throw new StackError('ERR_PROTOCOL', `${subject} is malformed: ${reason}`)
}

/** @throws StackError `ERR_PROTOCOL` */
export const parseReport = (text: string): Report => parse(report, text, 'the report')

/** @throws StackError `ERR_PROTOCOL` */
export const parseAssignment = (text: string): Assignment => parse(assignment, text, 'the assignment')
