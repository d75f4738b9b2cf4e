/** `putnext iperf`: throughput of a node's own stack, against iperf3 or another node. */

import type { IperfOptions } from '../../../node/control/requests.ts'
import type { EndLine, IntervalLine, IperfLine, StartLine } from '../../../node/services/iperf/lines.ts'
import { iperfDocument } from '../../../node/services/iperf/report.ts'
import {
  formatEnd,
  formatInterval,
  formatPartialSummary,
  formatStart,
} from '../../../node/services/iperf/text.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { raceAddresses } from '../../../stack/base/happy-eyeballs.ts'
import { printableLines } from '../../../stack/base/text/printable.ts'
import { parseRate } from '../../../stack/base/text/units.ts'
import { findCongestion } from '../../../stack/transport/congestion/controls.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_DONE, UsageError } from '../exit-codes.ts'
import { packageVersion } from '../program.ts'
import { resolveHost } from '../remote/dial.ts'
import { nodeClient } from '../remote/node-target.ts'
import { partialEnd, partialTotals } from './iperf-partial.ts'

const CLIENT_ONLY = [
  'time',
  'bytes',
  'blockcount',
  'parallel',
  'udp',
  'reverse',
  'bidir',
  'length',
  'bitrate',
  'omit',
  'congestion',
  'window',
  'set-mss',
  'no-delay',
  'fq-rate',
  'tos',
  'dscp',
  'get-server-output',
  'connect-timeout',
] as const

export const iperf: CommandRun = async invocation => {
  const { args, out, host, signal } = invocation
  const name = args.string('client')
  if (args.flag('server') === (name !== undefined))
    throw new UsageError(
      'one of -s and -c HOST',
      'as server: putnext iperf NODE -s; as client: putnext iperf NODE -c HOST',
    )
  const options = name === undefined ? serverOptions(invocation) : clientOptions(invocation, name)
  if (name === undefined) await out.beginDaemon()
  const raw = args.flag('iperf3-json')
  const test = new TestPrinter(invocation, raw)
  // Show a waiting message: the other side's results arrive some time after the last interval.
  let stopWaiting = out.waiting(name === undefined ? 'waiting for the node' : `waiting for ${name}`)
  const isOneTest = name !== undefined || args.flag('one-off')
  let failure: unknown = null
  try {
    for await (const line of startTest(invocation, options)) {
      stopWaiting()
      if (isOneTest && line.kind === 'failed') throw new StackError('ERR_CONN_ABORTED', line.reason)
      test.take(line)
      if (isOneTest && line.kind === 'end') break
      if (name !== undefined) stopWaiting = out.waiting(`waiting for ${name}`)
    }
  } catch (error) {
    if (!signal.aborted && !test.isRunning) throw error
    failure = error
  } finally {
    stopWaiting()
  }
  const reason = signal.aborted
    ? 'interrupted'
    : failure instanceof Error
      ? failure.message
      : 'the node has ended'
  const isUnfinished = test.isRunning || (isOneTest && test.documents.length === 0)
  if (test.isRunning) test.interrupt(reason)
  const { documents } = test
  const document = name === undefined ? documents : (documents[0] ?? {})
  if (raw) for (const one of documents) host.stdout.write(`${JSON.stringify(one, null, 2)}\n`)
  else if (name === undefined) out.report({ tests: documents })
  else out.report(document)
  if (signal.aborted || !isUnfinished) return EXIT_DONE
  const code = failure instanceof StackError ? failure.code : 'ERR_CONN_ABORTED'
  throw new StackError(code, `the test did not finish: ${reason}`, { cause: failure })
}

/** A client tries one address at a time, since a server would take a second connection for a part of the test. */
async function* startTest(invocation: Invocation, options: IperfOptions): AsyncGenerator<IperfLine> {
  const client = nodeClient(invocation)
  if (options.role === 'server') return yield* client.iperf(options, invocation.signal)
  const attempt = async (address: string) => {
    const rest = client.iperf({ ...options, address }, invocation.signal)
    return { first: await rest.next(), rest }
  }
  const { addresses } = await resolveHost(client, options.address)
  const { first, rest } = await raceAddresses(addresses, { attempt }, invocation.signal)
  if (first.done !== true) yield first.value
  yield* rest
}

function serverOptions({ args }: Invocation): IperfOptions {
  for (const option of CLIENT_ONLY)
    if (args.flag(option) || (args.string(option) ?? args.number(option)) !== undefined)
      throw new UsageError(`--${option} is an option of the client`)
  return { role: 'server', ...commonOptions({ args }), once: args.flag('one-off') }
}

function commonOptions({ args }: Pick<Invocation, 'args'>): { port?: number; intervalSeconds?: number } {
  const port = args.number('port')
  const interval = args.number('interval')
  return {
    ...(port === undefined ? {} : { port }),
    ...(interval === undefined ? {} : { intervalSeconds: interval / 1_000 }),
  }
}

function clientOptions(invocation: Invocation, name: string): IperfOptions {
  const { args } = invocation
  if (args.flag('one-off')) throw new UsageError('-1 goes with -s')
  if (args.flag('reverse') && args.flag('bidir')) throw new UsageError('one of -R and --bidir')
  const congestion = args.string('congestion')
  const maxSegment = args.number('set-mss')
  const ofTcp =
    congestion !== undefined ? '-C' : maxSegment !== undefined ? '-M' : args.flag('no-delay') ? '-N' : null
  if (ofTcp !== null && args.flag('udp')) throw new UsageError(`${ofTcp} is for TCP, not for -u`)
  const ends = ['time', 'bytes', 'blockcount'].filter(
    option => args.string(option) !== undefined || args.number(option) !== undefined,
  )
  if (ends.length > 1) throw new UsageError(`one of ${ends.map(option => `--${option}`).join(' and ')}`)
  const bytes = args.string('bytes')
  const blocks = args.string('blockcount')
  const length = args.string('length')
  const bitrate = args.string('bitrate')
  const window = args.string('window')
  const seconds = args.number('time')
  const timeoutMs = args.number('connect-timeout')
  const parallel = args.number('parallel')
  const omit = args.number('omit')
  const paced = args.string('fq-rate') ?? '0'
  const trafficClass = parseTrafficClass(invocation)
  return {
    role: 'client',
    address: name,
    ...commonOptions({ args }),
    protocol: args.flag('udp') ? 'udp' : 'tcp',
    direction: args.flag('bidir') ? 'both' : args.flag('reverse') ? 'reverse' : 'forward',
    ...(seconds === undefined ? {} : { seconds: wholeSeconds('-t', seconds) }),
    ...(bytes === undefined ? {} : { bytes: parseAmount('-n', bytes, 1_024) }),
    ...(blocks === undefined ? {} : { blocks: parseAmount('-k', blocks, 1_024) }),
    ...(parallel === undefined ? {} : { parallel }),
    ...(omit === undefined ? {} : { omitSeconds: wholeSeconds('-O', omit) }),
    ...(length === undefined ? {} : { blockBytes: parseAmount('-l', length, 1_024) }),
    ...(bitrate === undefined ? {} : { bitsPerSecond: bitrate === '0' ? 0 : parseRateOption('-b', bitrate) }),
    ...(paced === '0' ? {} : { pacedBitsPerSecond: parseRateOption('--fq-rate', paced) }),
    ...(trafficClass === undefined ? {} : { trafficClass }),
    ...(args.flag('get-server-output') ? { wantsServerOutput: true } : {}),
    ...(window === undefined ? {} : { windowBytes: parseAmount('-w', window, 1_024) }),
    ...(maxSegment === undefined ? {} : { maxSegment }),
    ...(timeoutMs === undefined ? {} : { timeoutMs }),
    ...(congestion === undefined ? {} : { congestion }),
    noDelay: args.flag('no-delay'),
  }
}

const parseRateOption = (option: string, text: string): number =>
  Math.round(parseRate(text)) || parseAmount(option, text, 1_000)

function parseTrafficClass({ args }: Invocation): number | undefined {
  const [tos, dscp] = [args.string('tos'), args.number('dscp')]
  if (tos === undefined) return dscp === undefined ? undefined : dscp << 2
  if (dscp !== undefined) throw new UsageError('one of -S and --dscp')
  if (/^(0|[1-9]\d*|0x[\da-f]+)$/i.test(tos) && Number(tos) <= 255) return Number(tos)
  throw new UsageError(`-S: "${tos}" is not a number from 0 to 255`, 'write 184 or 0xb8')
}

function wholeSeconds(option: string, milliseconds: number): number {
  if (milliseconds % 1_000 === 0) return milliseconds / 1_000
  throw new UsageError(`${option}: iperf counts in whole seconds`)
}

const POWERS = ['', 'K', 'M', 'G', 'T']

/**
 * Parses an amount such as `100M` or `64K`.
 * @param unit - 1024 for bytes, 1000 for bits, as in iperf3
 * @throws UsageError
 */
export function parseAmount(option: string, text: string, unit: 1_000 | 1_024): number {
  const match = /^([0-9]+(?:\.[0-9]+)?)([KMGT]?)$/i.exec(text)
  const power = POWERS.indexOf((match?.[2] ?? '').toUpperCase())
  const amount = match === null ? Number.NaN : Math.round(Number(match[1]) * unit ** power)
  if (amount >= 1 && Number.isSafeInteger(amount)) return amount
  throw new UsageError(`${option}: "${text}" is not an amount`, 'write 100, 64K, 10M or 1G')
}

/** Prints a test's progress and records it for the JSON output. */
class TestPrinter {
  /** One for each test that has begun and is over. */
  readonly documents: Record<string, unknown>[] = []
  private readonly invocation: Invocation
  private readonly isQuiet: boolean
  private start: StartLine | null = null
  private intervals: IntervalLine[] = []

  constructor(invocation: Invocation, isQuiet: boolean) {
    this.invocation = invocation
    this.isQuiet = isQuiet
  }

  get isRunning(): boolean {
    return this.start !== null
  }

  private print(text: string): void {
    if (!this.isQuiet) this.invocation.out.line(text)
  }

  take(line: IperfLine): void {
    const { out } = this.invocation
    switch (line.kind) {
      case 'listening':
        return out.note(`listening on port ${line.port}; press Ctrl-C to stop`)
      case 'accepted':
        return this.print(`Accepted connection from ${line.address}, port ${line.port}`)
      case 'start':
        this.start = line
        this.warnOfFragments(line)
        return this.print(formatStart(line))
      case 'interval':
        this.intervals.push(line)
        return this.print(formatInterval(line))
      case 'end':
        this.requireControl(line)
        this.print(formatEnd(line))
        if (line.serverOutput !== undefined)
          this.print(`\nServer output:\n${printableLines(line.serverOutput)}`)
        for (const text of line.warnings ?? []) out.warn(text)
        return this.finish(line)
      case 'failed':
        return this.isRunning ? this.interrupt(line.reason) : out.warn(line.reason)
    }
  }

  /** Ends the running test with the totals so far. Its document gets an `error`, as that of iperf3 does. */
  interrupt(reason: string): void {
    const totals = partialTotals(this.intervals)
    if (totals !== null) this.print(formatPartialSummary(totals))
    const when = totals === null ? 'before its first interval ended' : `after ${totals.end.toFixed(2)} s`
    const error = `the test was cut short ${when}: ${reason}`
    this.invocation.out.warn(error)
    this.finish(null, { end: totals === null ? {} : partialEnd(totals), error })
  }

  /** Warns if datagrams may be fragmented, as iperf3 does. */
  private warnOfFragments({ parameters: { blockBytes }, segmentBytes }: StartLine): void {
    if (segmentBytes === undefined || blockBytes <= segmentBytes) return
    this.invocation.out.warn(
      `datagrams of ${blockBytes} bytes may travel in fragments, and losing one fragment loses the whole datagram; up to "-l ${segmentBytes}" fits this path`,
    )
  }

  /** An iperf3 server that lacks the congestion control sends with its own, and a faulty control falls back to CUBIC. */
  private requireControl({ streams, congestion }: EndLine): void {
    const requested = this.start?.parameters.congestion
    if (requested === undefined) return
    const accepted = ['', requested, findCongestion(requested)]
    const used = streams.map(({ sending }) => (sending ? congestion.own : congestion.remote))
    const other = used.find(name => !accepted.includes(name))
    if (other === undefined) return
    this.start = null
    throw new StackError(
      'ERR_PROTOCOL',
      `the sender used ${other}, not ${requested}, so the test has no result`,
      {
        hint: 'the sender lacks that control or its options, or the control failed',
      },
    )
  }

  private finish(end: EndLine | null, more: object = {}): void {
    if (this.start !== null)
      this.documents.push({ ...iperfDocument(packageVersion(), this.start, this.intervals, end), ...more })
    this.start = null
    this.intervals = []
  }
}
