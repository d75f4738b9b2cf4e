/** `putnext ping`: echo requests through a node's own stack, with output like that of ping(8). */

import { kernelHostOf } from '../../../node/base/find-node.ts'
import { PingStatistics, type PingSummary, type SeriesResult } from '../../../node/control/ping-statistics.ts'
import type { EchoResult } from '../../../node/network/network.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import { ICMP_HEADER_SIZE } from '../../../stack/base/wire.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_DONE, EXIT_FAILED, UsageError } from '../exit-codes.ts'
import { chooseAddress } from '../remote/dial.ts'
import { nodeClient } from '../remote/node-target.ts'

const DEFAULT_BYTES = 56

export const ping: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const options = {
    count: args.number('count'),
    intervalMs: args.number('interval'),
    bytes: args.number('size'),
    timeoutMs: args.number('timeout'),
    ttl: args.number('ttl'),
  }
  const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined))
  const results: EchoResult[] = []
  const named = kernelHostOf(args.required('NODE'), invocation.host.env)
  const onHost = named && (await (await import('./kernel-host.ts')).KernelHostTarget.open(named, invocation))
  if (typeof onHost === 'number') return onHost
  const address = onHost?.addressOf(args.required('ADDRESS')) ?? (await addressOnStack(invocation))
  const statistics = new PingStatistics(address)
  out.line(`PING ${address} from ${args.required('NODE')}: ${options.bytes ?? DEFAULT_BYTES} data bytes`)
  const report = (result: SeriesResult): void => {
    statistics.add(result)
    results.push(result)
    for (const { sequence, milliseconds } of result.late ?? [])
      out.line(`late reply: icmp_seq=${sequence} time=${milliseconds.toFixed(3)} ms`)
    out.line(formatResult(result))
  }
  try {
    if (onHost !== null) await onHost.ping({ address, ...given }, signal, report)
    else
      for await (const line of nodeClient(invocation).ping({ address, ...given }, signal)) {
        if (line.kind === 'summary') break
        report(line)
      }
  } catch (error) {
    if (!signal.aborted) throw error
  }
  const summary = statistics.summary()
  out.report({ results, summary }, `\n${formatSummary(summary)}`)
  return summary.received > 0 ? EXIT_DONE : EXIT_FAILED
}

async function addressOnStack(invocation: Invocation): Promise<string> {
  const client = nodeClient(invocation)
  // Fail early without a node: nothing was sent, so there is nothing to report.
  await client.status()
  return await chooseAddress(client, invocation.args.required('ADDRESS'), null).catch((error: StackError) => {
    throw new UsageError(error.message, error.hint)
  })
}

/** One result as a line. */
export function formatResult(result: EchoResult): string {
  const sequence = `icmp_seq=${result.sequence}`
  if (result.kind === 'timeout') return `no answer: ${sequence}`
  if (result.kind === 'error') return `${result.reason}: ${sequence}`
  const { from, bytes, ttl, milliseconds } = result
  return `${bytes + ICMP_HEADER_SIZE} bytes from ${from}: ${sequence} ttl=${ttl} time=${milliseconds.toFixed(3)} ms`
}

export function formatSummary(summary: PingSummary): string {
  const { address, sent, received, lossPercent, rtt, late } = summary
  const note = late
    ? `\n${late.count} of the lost came late, after up to ${late.max.toFixed(3)} ms; a longer --timeout counts them`
    : ''
  const head = `--- ${address} ping statistics ---\n${sent} packets transmitted, ${received} received, ${lossPercent}% packet loss${note}`
  if (rtt === null) return head
  const times = [rtt.min, rtt.avg, rtt.max, rtt.mdev].map(ms => ms.toFixed(3)).join('/')
  return `${head}\nrtt min/avg/max/mdev = ${times} ms`
}
