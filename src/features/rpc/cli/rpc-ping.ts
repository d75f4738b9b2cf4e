/** `putnext rpc ping`: null calls, with output like that of ping(8). */

import { programName } from '../../../distributed/rpc/rpcbind/program-names.ts'
import { PingStatistics, type PingSummary } from '../../../node/control/ping-statistics.ts'
import type { RpcCallLine } from '../../../node/control/rpc-messages.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { EXIT_DONE, EXIT_FAILED } from '../../../tools/cli/exit-codes.ts'
import type { CallMaker } from '../rpc-calls.ts'
import { type CallBase, callBase, callMaker, callOnce, parseProgram, parseVersion } from './rpc-target.ts'

const COUNT = 4
const INTERVAL_MS = 1_000
/** A version that no program has. Calling it makes the server reply with the versions that exist. */
const NO_VERSION = 0xffff_ffff

export const rpcPing: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const make = callMaker(invocation)
  const program = parseProgram(args.required('PROG'))
  const versionArg = args.optional('VERS')
  const given = versionArg === undefined ? null : parseVersion(versionArg)
  const base = await callBase(invocation)
  const version = given ?? (await highestVersion(make, base, program))
  const results: RpcCallLine[] = []
  const statistics = new PingStatistics(base.address)
  const title = `RPC PING ${base.address}: program ${programText(program)} version ${version}`
  const request = {
    ...base,
    program,
    version,
    procedure: 0,
    args: '',
    count: args.number('count') ?? COUNT,
    intervalMs: args.number('interval') ?? INTERVAL_MS,
  }
  try {
    await make(request, line => {
      if (results.push(line) === 1) out.line(`${title} over ${line.carrier ?? base.transport}`)
      statistics.add(echoOf(line))
      out.line(lineText(line))
    })
  } catch (error) {
    if (!signal.aborted) throw error
  }
  const summary = statistics.summary()
  const transport = results[0]?.carrier ?? base.transport
  // The reason only repeats the message.
  const shown = results.map(line => ({ ...line, reason: undefined }))
  const document = { address: base.address, program, version, transport, results: shown, summary }
  out.report(document, `\n${summaryText(summary)}`)
  return summary.received > 0 ? EXIT_DONE : EXIT_FAILED
}

function summaryText({ address, sent, received, lossPercent, rtt }: PingSummary): string {
  const head = `--- ${address} rpc statistics ---\n${sent} calls made, ${received} answered, ${lossPercent}% unanswered`
  if (rtt === null) return head
  const times = [rtt.min, rtt.avg, rtt.max, rtt.mdev].map(ms => ms.toFixed(3)).join('/')
  return `${head}\nmin/avg/max/mdev = ${times} ms`
}

/** The highest program version that the server reports. */
async function highestVersion(make: CallMaker, base: CallBase, program: number): Promise<number> {
  const line = await callOnce(make, { ...base, program, version: NO_VERSION, procedure: 0, args: '' })
  if (line.kind === 'failed' && line.versions !== null) return line.versions[1]
  return line.kind === 'answer' ? NO_VERSION : 0
}

export function programText(program: number): string {
  const name = programName(program)
  return name === null ? String(program) : `${program} (${name})`
}

function echoOf(line: RpcCallLine): Parameters<PingStatistics['add']>[0] {
  const { sequence, milliseconds } = line
  if (line.kind === 'answer')
    return { kind: 'reply', sequence, from: line.from, bytes: 0, ttl: 0, milliseconds }
  return { kind: 'error', sequence, reason: line.message }
}

function lineText(line: RpcCallLine): string {
  if (line.kind === 'answer')
    return `answer from ${line.from}: call=${line.sequence} time=${line.milliseconds.toFixed(3)} ms`
  return `${line.message}: call=${line.sequence}`
}
