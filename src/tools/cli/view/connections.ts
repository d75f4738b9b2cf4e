/** `putnext connections`: watches a node for a moment, with its lab, and lists its TCP connections. */

import type { ConnectionEntry, TimelineEntry } from '../../../node/watch/entries.ts'
import { bitsText, usText } from '../../../node/watch/figures.ts'
import { unsampledKey } from '../../../node/watch/node-watch.ts'
import { diagnoseLimit, lacksSamples, type TcpLimit } from '../../../node/watch/tcp-limit.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { bytesText } from '../../../stack/base/text/quantities.ts'
import { tableRows } from '../../../stack/base/text/table.ts'
import { verdictBetween } from '../../../stack/base/verdict-span.ts'
import type { Feed } from '../../view/feed.ts'
import type { Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED } from '../exit-codes.ts'
import { showVerdict, verdictRules } from '../verdict.ts'
import { feedForNode } from './find-feed.ts'

/** Longest wait for the node's first report, in ms. */
const FIRST_REPORT_MS = 15_000
/** Longest further wait for a second sample, and its steps, in ms. */
const [EXTRA_MS, EXTRA_STEP_MS] = [5_000, 500]
/** Number of samples at which the watch ends early. */
const SAMPLES_MAX = 200_000

const COLLECTED_TYPES: readonly TimelineEntry['type'][] = ['connection', 'queue', 'tunnel', 'fault']

interface ListedConnection extends Omit<ConnectionEntry, 'type' | 'node' | 'us' | 'isPartial'> {
  readonly rate: number | null
  readonly limit: Pick<TcpLimit, 'cause' | 'text' | 'links'> & { readonly link: string | null }
}

export async function connections(invocation: Invocation): Promise<number | undefined> {
  const { feed, node } = await feedForNode(invocation)
  const rules = verdictRules(invocation, feed.expect)
  const before = feed.verdict!()
  const entries = await collect(feed, node, invocation)
  const verdict = verdictBetween(...(await Promise.all([before, feed.verdict!()])))
  const queues = entries.filter(entry => entry.type === 'queue')
  const tunnels = entries.filter(entry => entry.type === 'tunnel')
  const faults = entries.filter(entry => entry.type === 'fault')
  const { outline } = feed
  const ends = endsAt(node, entries)
  const listed = ends.map(({ own, peer }): ListedConnection => {
    const { type, node, us, isPartial, ...last } = own.at(-1)!
    const { rate, cause, text, links } = diagnoseLimit({ own, peer, queues, tunnels, faults, outline })
    return { ...last, rate, limit: { cause, text, link: links[0] ?? null, links } }
  })
  listed.sort((one, other) => (other.rate ?? 0) - (one.rate ?? 0))
  const isPartial = ends.some(({ own }) => own.some(one => one.isPartial))
  invocation.out.report({ node, connections: listed, isPartial, verdict }, () =>
    listed.length === 0
      ? `${node} has no TCP connections`
      : formatConnections(listed, invocation.out.columns),
  )
  if (isPartial) invocation.out.note(`${node} has many connections, so some may be missing here`)
  return showVerdict(invocation.out, verdict, rules) ? undefined : EXIT_CHECK_FAILED
}

/** The samples of both ends of each connection of a node. */
function endsAt(
  node: string,
  entries: readonly TimelineEntry[],
): Record<'own' | 'peer', ConnectionEntry[]>[] {
  const samples = entries.filter(entry => entry.type === 'connection')
  const keyOf = ({ local, remote }: ConnectionEntry): string => `${local} ${remote}`
  const all = Map.groupBy(samples, keyOf)
  const ofNode = samples.filter(one => one.node === node)
  return [...Map.groupBy(ofNode, keyOf).values()].map(own => ({
    own,
    peer: all.get(`${own[0]!.remote} ${own[0]!.local}`) ?? [],
  }))
}

async function collect(
  feed: Feed,
  node: string,
  { args, out, signal }: Invocation,
): Promise<TimelineEntry[]> {
  const collected: TimelineEntry[] = []
  const done = new AbortController()
  await feed.prepare?.(signal)
  let timer = setTimeout(() => done.abort(), FIRST_REPORT_MS)
  let hasReported = false
  let refusal: string | undefined
  // A busy machine samples less often, and a rate needs two samples.
  const finish = (extraMs: number): void => {
    const isEarly = endsAt(node, collected).some(({ own, peer }) => lacksSamples(own, peer))
    if (isEarly && extraMs < EXTRA_MS) timer = setTimeout(finish, EXTRA_STEP_MS, extraMs + EXTRA_STEP_MS)
    else done.abort()
  }
  const take = (entry: TimelineEntry): void => {
    if (entry.type === 'finding' && entry.key === unsampledKey(node)) {
      refusal = entry.text
      return done.abort()
    }
    if (entry.type === 'finding' && entry.isProblem && entry.deviation === undefined) out.warn(entry.text)
    if (COLLECTED_TYPES.includes(entry.type) && collected.push(entry) >= SAMPLES_MAX) done.abort()
    if (
      hasReported ||
      !('node' in entry) ||
      entry.node !== node ||
      // The cable process reports a node's queues, maybe long before the node's connections are sampled.
      entry.type === 'queue'
    )
      return
    hasReported = true
    clearTimeout(timer)
    timer = setTimeout(finish, (args.number('seconds') ?? 2) * 1_000, 0)
  }
  await feed
    .run(entries => entries.forEach(take), AbortSignal.any([signal, done.signal]))
    .finally(() => clearTimeout(timer))
  if (refusal !== undefined)
    throw new StackError('ERR_NOT_SUPPORTED', refusal, { hint: 'list them with: putnext plumb NODE --all' })
  if (hasReported || signal.aborted) return collected
  throw new StackError('ERR_TIMED_OUT', `${node} does not answer`, {
    hint: 'see whether it is stopped or paused: putnext lab status',
  })
}

function formatConnections(listed: readonly ListedConnection[], width: number): string {
  const rows = listed.map(one => [
    ...[
      one.state,
      one.local,
      one.remote,
      `${one.owner}/${one.congestion}`,
      one.rate === null ? 'unknown' : bitsText(one.rate),
      usText(one.rttUs),
    ],
    ...[one.cwnd, one.peerWindow, one.sent - one.acked].map(bytesText),
    `${one.retransmits}`,
  ])
  const heads = [
    'STATE',
    'LOCAL',
    'PEER',
    'TCP',
    'RATE',
    'RTT',
    'CWND',
    'PEER WINDOW',
    'IN FLIGHT',
    'RETRANS',
  ]
  const [head, ...lines] = tableRows([heads, ...rows], width)
  const note = ({ rate, received, sent }: ListedConnection): string =>
    (rate ?? 0) > 0 && received > 2 * sent
      ? '\n  This end mostly receives; RTT to RETRANS describe only what it sends.'
      : ''
  const pace = ({ pacingRate }: ListedConnection): string =>
    pacingRate ? `\n  It is paced at ${bitsText(8 * pacingRate)}.` : ''
  return [head, ...listed.map((one, at) => `${lines[at]}\n  ${one.limit.text}${pace(one)}${note(one)}`)].join(
    '\n',
  )
}
