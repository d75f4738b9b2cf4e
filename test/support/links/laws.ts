/** The laws of a link. They know only its settings, and when packets entered and left it. */
import type { LabRun, RandomLab, RatePhase, SeenPacket } from './random-lab.ts'

const OPPORTUNITY_BYTES = 1_500
/** The link rounds its times to µs. */
const ROUNDING_US = 1

/** Bytes that a phase offers in its first `us`. */
function offered({ rate, trace }: RatePhase, us: number): number {
  if (trace === null) return (rate * us) / 8e6
  const periodUs = 1_000 * trace.at(-1)!
  const rounds = (ms: number): number => Math.max(0, Math.ceil((us - 1_000 * ms) / periodUs))
  return OPPORTUNITY_BYTES * trace.reduce((sum, ms) => sum + rounds(ms), 0)
}

/** Bytes that the link offers before a time. A trace's opportunity at the moment of a change still counts if `isUpper`. */
function capacity({ phases }: RandomLab, us: number, isUpper: boolean): number {
  return phases.reduce((sum, phase, i) => {
    const endUs = 1_000 * (phases[i + 1]?.atMs ?? Number.POSITIVE_INFINITY) + (isUpper ? ROUNDING_US : 0)
    return sum + offered(phase, Math.max(0, Math.min(us, endUs) - 1_000 * phase.atMs))
  }, 0)
}

interface Departure extends SeenPacket {
  readonly leftUs: number
}

const departures = ({ delayMs }: RandomLab, { packets }: LabRun): Departure[] =>
  packets
    .flatMap(one => (one.arrivedUs === null ? [] : { ...one, leftUs: one.arrivedUs - 1_000 * delayMs }))
    .sort((a, b) => a.leftUs - b.leftUs)

/** In no period does the link send more than its rate and burst. */
export function excessOf(lab: RandomLab, run: LabRun): string | null {
  let sent = 0
  let least = 0
  const left = departures(lab, run)
  for (const [i, { bytes, leftUs }] of left.entries()) {
    sent += bytes
    if (left[i + 1]?.leftUs === leftUs) continue
    const excess = sent - capacity(lab, leftUs + ROUNDING_US, true) - least - lab.burstBytes
    if (excess > 1) return `${Math.round(excess)} bytes too many until ${leftUs} µs`
    least = Math.min(least, sent - capacity(lab, leftUs - ROUNDING_US, true))
  }
  return null
}

/** Bytes that a packet may still owe if it left at a change of rate: its time was rounded at the earlier rate. */
function owedAt({ phases }: RandomLab, leftUs: number): number {
  const earlier = phases.find((_, i) => phases[i + 1]?.atMs === leftUs / 1_000)
  return ((earlier?.rate ?? 0) * (ROUNDING_US / 2)) / 8e6
}

/** While a packet waits, the next one leaves as soon as the rate allows. */
export function idlenessOf(lab: RandomLab, run: LabRun): string | null {
  const left = departures(lab, run)
  let waitsSinceUs = Number.POSITIVE_INFINITY
  for (let i = left.length - 1; i >= 0; i--) {
    const { bytes, leftUs, sentUs } = left[i]!
    waitsSinceUs = Math.min(waitsSinceUs, sentUs)
    const previousUs = left[i - 1]?.leftUs ?? 0
    const fromUs = Math.max(waitsSinceUs, previousUs) + ROUNDING_US
    // Packets that leave at the same time may have been sent in any order.
    const most = Math.max(bytes, ...left.filter(one => one.leftUs === leftUs).map(one => one.bytes))
    const unused = capacity(lab, leftUs - ROUNDING_US, false) - capacity(lab, fromUs, false) - most
    if (unused > 1 + owedAt(lab, previousUs)) return `${Math.round(unused)} bytes unused until ${leftUs} µs`
  }
  return null
}

/** Each packet is delivered, waiting, or dropped for a reason that the lab has configured. */
export function unexplainedOf(lab: RandomLab, { packets, counts }: LabRun): number {
  const reasons = ['waiting', 'out-dropped-limit']
  if (lab.chance.loss !== undefined) reasons.push('out-lost')
  if (lab.queue === 'fq_codel') reasons.push('out-dropped-codel')
  const missing = packets.filter(({ arrivedUs }) => arrivedUs === null).length
  return reasons.reduce((left, name) => left - (counts[name] ?? 0), missing)
}

/** Drop-tail without chance drops a packet if, and only if, the queue is full. Only a limit in packets is per sender. */
export function wrongLimitOf(lab: RandomLab, { packets, counts }: LabRun): string | null {
  const leftUs = ({ arrivedUs }: SeenPacket): number => arrivedUs! - 1_000 * lab.delayMs
  // A packet before the last one that arrived is no longer waiting. Each wire of a segment has its own order.
  const judged =
    lab.members === 2 ? packets.findLastIndex(({ arrivedUs }) => arrivedUs !== null) : packets.length
  if (lab.members > 2 && counts['waiting']! > 0) return null
  for (const [i, packet] of packets.slice(0, judged).entries()) {
    const held = packets
      .slice(0, i)
      .filter(
        one =>
          (lab.isLimitInBytes || one.from === packet.from) &&
          one.arrivedUs !== null &&
          leftUs(one) > packet.sentUs,
      )
    const sizeOf = ({ bytes }: SeenPacket): number => (lab.isLimitInBytes ? bytes : 1)
    const excess = held.reduce((sum, one) => sum + sizeOf(one), sizeOf(packet)) - lab.limit
    // A part of the first packet is already sent, and each further wire of a segment has one packet on its way.
    const slack = lab.isLimitInBytes ? 1_500 : lab.members - 2
    if (packet.arrivedUs === null ? excess <= 0 : excess > slack)
      return `packet ${i} was ${packet.arrivedUs === null ? 'dropped' : 'accepted'} at ${excess} above the limit`
  }
  return null
}
