/** Checks the options of `startNetwork` and of its programs. */

import * as v from 'valibot'
import { port, whole } from '../../base/check-request.ts'
import { checkCallOptions, optional } from '../../config/call-options.ts'

const texts = v.array(v.string())
const count = whole(1, 262_144)
const ms = whole(1, 2 ** 31 - 1)
const programEntries = { cwd: v.string(), env: v.object({}) }
const stdio = v.picklist(['inherit', 'pipe', 'ignore'])

export const LIMIT_SCHEMAS: Record<string, v.GenericSchema> = {
  connections: count,
  waitingSyns: count,
  udpFlows: count,
  names: count,
  decideMs: ms,
}

const SCHEMAS = {
  startNetwork: optional({
    connect: v.function(),
    onError: v.function(),
    onRefused: v.function(),
    allow: texts,
    hostPorts: v.array(port),
    publish: texts,
    subnets: texts,
    impair: v.unknown(),
    events: texts,
    limits: optional(LIMIT_SCHEMAS),
    name: v.string(),
    modules: v.array(v.unknown()),
    mtu: whole(1_280, 65_535),
    strict: v.boolean(),
  }),
  spawn: optional({
    ...programEntries,
    stdio: v.union([stdio, v.pipe(v.array(v.union([stdio, v.number()])), v.length(3))]),
  }),
  close: optional({ timeout: ms }),
  run: optional({
    ...programEntries,
    input: v.union([v.string(), v.instance(Uint8Array)]),
    timeout: ms,
    maxBuffer: whole(0, 2 ** 28),
  }),
}

/** @throws StackError `ERR_BAD_ARGUMENT` */
export const checkNetworkOptions = (call: keyof typeof SCHEMAS, options: unknown): void =>
  checkCallOptions(call, SCHEMAS[call], options)
