/** The scenario `tcp` of `putnext sim run`. */

import { setImmediate } from 'node:timers/promises'
import { decodePacket } from '../../../lab/sim/script/packet-decode.ts'
import type { TcpFields } from '../../../lab/sim/script/packet-fields.ts'
import type { SeedList } from '../../../lab/sim/seeds.ts'
import { soak } from '../../../lab/sim/soak/run.ts'
import { randomScenario } from '../../../lab/sim/soak/scenario.ts'
import type { PacketListener } from '../../../lab/sim/trace.ts'
import type { Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE } from '../exit-codes.ts'

/** Runs a random TCP transfer for each seed. @returns the exit code */
export async function soakTcp(invocation: Invocation, seeds: SeedList): Promise<number> {
  const { args, out, signal } = invocation
  let failed = 0
  let runs = 0
  for (const seed of seeds) {
    if (signal.aborted) break
    const result = soak(seed, randomScenario(seed), args.flag('packets') ? packetPrinter(invocation) : null)
    runs++
    if (result.problems.length > 0) failed++
    const verdict = result.problems.length === 0 ? out.style('green', 'ok') : out.style('red', 'FAILED')
    const { trace, packets, bytes, seconds } = result
    out.record(
      result,
      `seed ${seed}: ${verdict}, ${bytes} bytes in ${packets} packets and ${seconds.toFixed(1)} s, trace ${trace}`,
    )
    for (const problem of result.problems) out.line(`  ${problem}`)
    // Yield, so that signal handlers can run.
    await setImmediate()
  }
  if (failed > 0) out.failed({ code: 'ERR_CHECK_FAILED', message: `${failed} of ${runs} runs failed` })
  out.report({ runs, failed })
  return failed === 0 ? EXIT_DONE : EXIT_CHECK_FAILED
}

/** Prints a line per packet, with sequence numbers relative to each side's first. */
function packetPrinter({ out }: Invocation): PacketListener {
  const firsts = new Map<string, number>()
  return (us, isRead, bytes) => {
    const time = `${(us / 1e6).toFixed(6)} ${isRead ? '<' : '>'}`
    const text = describe(bytes, firsts)
    out.record({ us, in: isRead, hex: Buffer.from(bytes).toString('hex') }, `${time} ${text}`)
  }
}

function describe(bytes: Uint8Array, firsts: Map<string, number>): string {
  try {
    const fields = decodePacket(bytes)
    return fields.protocol === 'tcp' ? describeSegment(fields, firsts) : `protocol ${fields.protocol}`
  } catch (error) {
    return `${bytes.length} bytes: ${(error as Error).message}`
  }
}

function describeSegment(fields: TcpFields, firsts: Map<string, number>): string {
  const { sourcePort, destinationPort, flags, payloadBytes, window } = fields
  const [own, other] = [`${sourcePort}:${destinationPort}`, `${destinationPort}:${sourcePort}`]
  if (flags.includes('S')) firsts.set(own, fields.seq)
  const relative = (number: number, of: string): number => (number - (firsts.get(of) ?? 0)) >>> 0
  const seq = relative(fields.seq, own)
  const blocks = fields.options.flatMap(option =>
    option.kind === 'sack'
      ? option.blocks.map(([l, r]) => `${relative(l, other)}:${relative(r, other)}`)
      : [],
  )
  return [
    `${own} ${flags} ${seq}:${seq + payloadBytes}(${payloadBytes})`,
    ...(flags.includes('A') ? [`ack ${relative(fields.ack, other)}`] : []),
    `win ${window}`,
    ...(blocks.length === 0 ? [] : [`sack ${blocks.join(' ')}`]),
    ...(fields.tos === 0 ? [] : [`tos ${fields.tos}`]),
  ].join(' ')
}
