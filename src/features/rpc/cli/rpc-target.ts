/** Determines from a command line which stack makes the remote calls, and where they go. */

import { programNumber } from '../../../distributed/rpc/rpcbind/program-names.ts'
import { RPCBIND_PORT } from '../../../distributed/rpc/rpcbind/well-known.ts'
import { resolveNode } from '../../../node/base/find-node.ts'
import { ControlClient } from '../../../node/control/client.ts'
import type { RpcCallLine } from '../../../node/control/rpc-messages.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { kernelHost } from '../../../stack/kernel/host.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import type { Output } from '../../../tools/cli/output.ts'
import { chooseAddress, serverNameOption } from '../../../tools/cli/remote/dial.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { loadRpcDescriber } from '../../audit/rpc-describer.ts'
import { useTicket } from '../../trust/ticket/use-ticket.ts'
import { type CallMaker, type RpcCallsRequest, rpcCalls } from '../rpc-calls.ts'

const WAIT_MS = 10_000

type FailedCall = Extract<RpcCallLine, { kind: 'failed' }>

/** @throws UsageError unless the command line names one stack */
export function callMaker(invocation: Invocation): CallMaker {
  return reportingWaits(stackMaker(invocation), invocation.out)
}

function stackMaker({ args, host, signal }: Invocation): CallMaker {
  const name = args.string('node')
  if ((name !== undefined) === args.flag('kernel')) {
    throw new UsageError(
      name === undefined ? 'by which stack?' : 'one of --node and --kernel',
      "--node NODE for a node's own, --kernel for the kernel's",
    )
  }
  if (name !== undefined) {
    const client = new ControlClient(resolveNode(name, host.env), undefined, host.env)
    client.describingRpc(loadRpcDescriber)
    return withCliHints(`--node ${name}`, async (request, report) => {
      for await (const line of client.rpc(request, signal)) report(line)
    })
  }
  return withCliHints('--kernel', async (request, report) => {
    await using kernel = kernelHost({})
    await useTicket(kernel.runtime, host.env)
    await rpcCalls(kernel, request, signal, report)
  })
}

/** Shows a waiting message until each reply arrives, but not during the pause between calls. */
export function reportingWaits(make: CallMaker, out: Output): CallMaker {
  return async (request, report) => {
    const text = waitText(request)
    let stopWaiting = out.waiting(text)
    try {
      await make(request, line => {
        stopWaiting()
        report(line)
        stopWaiting = out.waiting(text, request.intervalMs)
      })
    } finally {
      stopWaiting()
    }
  }
}

function waitText({ address, port, transport, program, timeoutMs }: RpcCallsRequest): string {
  const whom =
    port === undefined
      ? `program ${program} at ${address}, whose port its rpcbind knows,`
      : `${address} ${transport} port ${port}`
  return `waiting for ${whom} to answer: ${timeoutMs / 1_000} s at most (--wait)`
}

/**
 * Adapts hints for the CLI: rewords those meant for API users, and adds the stack option to suggested commands. It goes
 * by their words, since an error from a node is only an `ErrorSummary`.
 */
function withCliHints(stack: string, make: CallMaker): CallMaker {
  const adaptHint = (hint: string | undefined): string | undefined =>
    hint?.includes('atMostOnce')
      ? 'it may have run: ask the server for the state before calling again, or wait for longer: --wait'
      : hint?.replace(/"(putnext rpc info [^"]+)"/, `"$1 ${stack}"`)
  return async (request, report) => {
    try {
      await make(request, line =>
        report(line.kind === 'failed' ? { ...line, hint: adaptHint(line.hint) } : line),
      )
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      const hint = adaptHint(error.hint)
      throw new StackError(
        error.code,
        error.message,
        hint === undefined ? { cause: error } : { cause: error, hint },
      )
    }
  }
}

/** Fields common to all requests of a command: the server to call, and how. */
export type CallBase = Pick<
  RpcCallsRequest,
  'address' | 'serverName' | 'port' | 'transport' | 'timeoutMs' | 'uid'
>

/** @throws StackError `ERR_NOT_FOUND` if the host is unknown */
export async function callBase(invocation: Invocation): Promise<CallBase> {
  const { args } = invocation
  const [host, node] = [args.required('HOST'), args.string('node')]
  const port = args.number('port')
  const uid = args.number('uid')
  const client = node === undefined ? null : nodeClient(invocation, node)
  const transport = args.string('transport') === 'udp' ? 'udp' : 'tcp'
  return {
    address: await chooseAddress(client, host, transport === 'udp' ? null : (port ?? RPCBIND_PORT)),
    ...serverNameOption(host),
    transport,
    timeoutMs: args.number('wait') ?? WAIT_MS,
    ...(port === undefined ? {} : { port }),
    ...(uid === undefined ? {} : { uid }),
  }
}

export async function callOnce(
  make: CallMaker,
  request: Omit<RpcCallsRequest, 'count' | 'intervalMs'>,
): Promise<RpcCallLine> {
  const lines: RpcCallLine[] = []
  await make({ ...request, count: 1, intervalMs: 0 }, line => lines.push(line))
  if (lines[0] === undefined) throw new StackError('ERR_CONN_ABORTED', 'the call was given up')
  return lines[0]
}

/** A failed call, as shown to users and in the JSON document. */
export function failureDocument({ code, message, hint }: FailedCall): {
  code: string
  message: string
  hint?: string
} {
  return { code, message, ...(hint === undefined ? {} : { hint }) }
}

/** Parses a 32-bit number such as `100003` or `0x20000001`. @returns null for anything else */
export function parseNumber(text: string): number | null {
  if (!/^(?:0x[0-9a-f]{1,8}|[0-9]{1,10})$/i.test(text)) return null
  const number = Number(text)
  return number <= 0xffff_ffff ? number : null
}

/** @throws UsageError */
export function parseProgram(text: string): number {
  const number = parseNumber(text) ?? programNumber(text)
  if (number !== null) return number
  throw new UsageError(`"${text}" is not a program`, 'a number, or a well-known name as nfs or rpcbind')
}

/** @throws UsageError */
export function parseVersion(text: string): number {
  const number = parseNumber(text)
  if (number !== null) return number
  throw new UsageError(`"${text}" is not a version`)
}
