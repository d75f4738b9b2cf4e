/** POST /rpc: remote calls on the node's own stack, each result a line of JSON. */

import * as v from 'valibot'
import { port, text, whole } from '../../node/base/check-request.ts'
import type { RouteContext, RouteHandler } from '../../node/control/control-hooks.ts'
import type { RpcOptions } from '../../node/control/rpc-messages.ts'
import { StackError } from '../../stack/base/errors.ts'
import { type RpcCallsRequest, rpcCalls } from './rpc-calls.ts'

const rpcRequest: v.GenericSchema<RpcOptions, unknown> = v.strictObject({
  address: text,
  port: v.optional(port),
  transport: v.optional(v.picklist(['tcp', 'udp']), 'tcp'),
  program: whole(0, 0xffff_ffff),
  version: whole(0, 0xffff_ffff),
  procedure: v.optional(whole(0, 0xffff_ffff), 0),
  args: v.optional(v.pipe(v.string(), v.base64('must be base64')), ''),
  count: v.optional(whole(1, 1_000_000), 1),
  intervalMs: v.optional(v.pipe(v.number(), v.minValue(0), v.maxValue(3_600_000)), 1_000),
  timeoutMs: v.optional(v.pipe(v.number(), v.minValue(1), v.maxValue(3_600_000)), 10_000),
  uid: v.optional(whole(0, 0xffff_ffff)),
})

export const rpcRoute: RouteHandler = { schema: rpcRequest, run: postRpc }

async function postRpc({ node, url, body, response, signal }: RouteContext): Promise<void> {
  const serverName = url.searchParams.get('serverName') ?? undefined
  const store = url.searchParams.get('store') ?? undefined
  if (store !== undefined && !/^-?\d{1,19}$/.test(store))
    throw new StackError('ERR_BAD_ARGUMENT', 'store is the id of a store in decimal, or 0')
  const request = { ...(body as RpcCallsRequest), serverName, store }
  // Send the HTTP header only with the first result, so that a missing server can still get its own status code.
  await rpcCalls({ runtime: node.runtime }, request, signal, line => {
    if (!response.headersSent) response.writeHead(200, { 'content-type': 'application/x-ndjson' })
    if (!response.destroyed) response.write(`${JSON.stringify(line)}\n`)
  })
}
