/** Calls a node's service by having the node make the RPC on its own stack. */

import { setMaxListeners } from 'node:events'
import type { RpcError } from '../../../../distributed/rpc/outcome.ts'
import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import type { FoundStore } from '../../../../distributed/store/client/identity.ts'
import type { ControlClient } from '../../../../node/control/client.ts'
import { type RpcCallLine, reasonOf } from '../../../../node/control/rpc-messages.ts'
import { type ErrorCode, StackError, type StackErrorOptions } from '../../../../stack/base/errors.ts'
import { chooseAddress, serverNameOption } from '../../../../tools/cli/remote/dial.ts'
import { loadRpcDescriber } from '../../../audit/rpc-describer.ts'
import type { rpcRoute } from '../../../rpc/control-rpc.ts'

/** The node's own address, as seen from its stack. */
const LOOPBACK = '127.0.0.1'
/** Longest wait for an answer, in ms. */
export const CALL_MS = 10_000

export interface NodeService {
  /** Service name, such as `store`. */
  readonly name: string
  /** Name of the target node, as the user gave it. */
  readonly node?: string
  /** Address of the service. Default: the node itself. */
  readonly address?: string
  readonly port: number
  /** Advice for the user if the service is not there. */
  readonly hint: string
  /** For a store: the id that each connection must find there, or 0 for any. `onFound` may throw, and so fail the call. */
  readonly store?: { readonly cluster: bigint; readonly onFound: (found: FoundStore) => void }
  /** Timeout for calls that wait on purpose. */
  readonly timeoutMs?: (procedure: string) => number | undefined
}

/** Has a node make the calls, in its {@link rpcRoute}. @param signal - aborts calls */
export function throughNode(control: ControlClient, service: NodeService, signal: AbortSignal): RpcCaller {
  // Lift the listener limit, because each pending call adds a listener.
  setMaxListeners(0, signal)
  control.describingRpc(loadRpcDescriber)
  const xdr = new XdrBytes()
  return {
    call: async ({ program, version, procedure, argument, result, name }, value) => {
      const request = {
        address: await chooseAddress(control, service.address ?? LOOPBACK, service.port, 0, true),
        ...serverNameOption(service.address ?? LOOPBACK),
        ...(service.store && { store: `${service.store.cluster}` }),
        port: service.port,
        transport: 'tcp' as const,
        program,
        version,
        procedure,
        count: 1,
        intervalMs: 0,
        timeoutMs: service.timeoutMs?.(name) ?? CALL_MS,
        args: Buffer.from(xdr.encode(argument, value)).toString('base64'),
      }
      let line: RpcCallLine | null = null
      try {
        for await (const reported of control.rpc(request, signal)) line = reported
      } catch (error) {
        if (isDisconnected(error))
          throw new UnansweredCall(error.code, error.message, {
            cause: error,
            ...(error.hint && { hint: error.hint }),
          })
        throw service.address === undefined ? withoutService(error, service) : error
      }
      if (line?.store !== undefined) service.store?.onFound(line.store)
      if (line?.kind === 'answer') return xdr.decode(result, Buffer.from(line.result, 'base64'))
      throw refused(line, service)
    },
  }
}

/** A call that got no result. It may have run, unless the options say otherwise. */
export class UnansweredCall extends StackError {
  /** See {@link RpcError.status}. */
  readonly status: string | null

  constructor(
    code: ErrorCode,
    message: string,
    options: StackErrorOptions & { status?: string | null } = {},
  ) {
    super(code, message, { mayHaveRun: true, ...options })
    this.status = options.status ?? null
  }
}

/** Whether the node that made the call went away. An error that the node reports itself has no cause. */
export const isDisconnected = (error: unknown): error is StackError =>
  error instanceof StackError && error.cause !== undefined && ['ERR_HANGUP', 'ERR_HOST'].includes(error.code)

function withoutService(error: unknown, { name, node = 'this node', port, hint }: NodeService): unknown {
  if (!(error instanceof StackError) || error.code !== 'ERR_CONN_REFUSED') return error
  return new StackError(error.code, `${node} has no ${name} on port ${port}`, { cause: error, hint })
}

function refused(line: Extract<RpcCallLine, { kind: 'failed' }> | null, service: NodeService): StackError {
  if (line === null) return new UnansweredCall('ERR_CONN_ABORTED', 'the call was given up')
  const { text, denial = text } = reasonOf(line)
  if (line.code === 'ERR_ACCESS')
    return new StackError('ERR_ACCESS', denial, line.hint === undefined ? {} : { hint: line.hint })
  const endpoint = service.address === undefined ? '' : ` at ${service.address}`
  return new UnansweredCall('ERR_HOST', `the ${service.name}${endpoint} did not answer: ${text}`, {
    mayHaveRun: line.outcome === 'unknown' || line.status === 'SYSTEM_ERR' || line.status === 'SUCCESS',
    hint: hintAfter(line, service),
    status: line.status,
  })
}

/** The service's own hint says how to set it up, which does not help if it has accepted the connection. */
export function hintAfter(
  { outcome, status }: Pick<RpcError, 'outcome' | 'status'>,
  { hint }: NodeService,
): string {
  if (status === 'SYSTEM_ERR') return '"putnext node status NODE --events" shows its failure'
  return outcome === 'unknown'
    ? 'its node may be overloaded, restarting or cut off: "putnext node status NODE --events" shows its state'
    : hint
}
