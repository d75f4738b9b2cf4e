/** The entries of a state machine's log. Each is a sequence of CBOR items: format, kind, time, and the rest. */
import type { Capabilities } from './capabilities.ts'
import { ARRAY, UNSIGNED } from './values/cbor.ts'
import { CborReader } from './values/reader.ts'
import { CborWriter } from './values/writer.ts'

/** The first byte of each entry. Replication keeps 254 and 255 for its own entries. */
const FORMAT = 1
const KINDS = [
  'lead',
  'open',
  'close',
  'calls',
  'checkpoint',
  'verdict',
  'capabilities',
  'trial',
  'upgrade',
] as const

/** One call of a command. */
export interface CommandCall {
  /** Counts the calls of a session, from 1. A retry has the same number. */
  readonly number: number
  readonly name: string
  /** From `encodeArgument`. */
  readonly argument: Uint8Array
}

/** The calls that one client sent together. */
export interface CallBatch {
  /** As in {@link openEntry}. */
  readonly session: number
  /** The version of the client's definition. */
  readonly version: number
  /** The lowest number that the client still waits for. Lower calls never run again, and their replies are dropped. */
  readonly firstOpen: number
  readonly calls: readonly CommandCall[]
}

/** A point at which all members digest what they have done. */
export interface Checkpoint {
  /** Whether the state is digested, besides the results. */
  readonly hasState: boolean
  /** The state's size, as the leader last measured it. */
  readonly sizeBytes: number
}

/** The outcome of a comparison. */
export interface StateVerdict {
  /** The index of the checkpoint. */
  readonly checkpoint: number
  /** The majority's report; or two reports that differ, if there is no majority. */
  readonly reports: readonly Uint8Array[]
}

/** A change of version that all members have tried. */
export interface TriedUpgrade {
  readonly version: number
  /** How many commands had run at the trial. After a further one, the entry has no effect. */
  readonly commandCount: number
  /** The commands of that version that all members have. */
  readonly commands: readonly string[]
}

export type MachineEntry = { readonly nowMs: number } & (
  | {
      readonly kind: 'lead'
      readonly name: string
      readonly version: number
      readonly cluster: bigint
      /** The leader's Node.js; null in the logs of 0.7.0. */
      readonly engine: string | null
    }
  | { readonly kind: 'open'; readonly session: number }
  | { readonly kind: 'close'; readonly session: number }
  | { readonly kind: 'calls'; readonly batches: readonly CallBatch[] }
  | ({ readonly kind: 'checkpoint' } & Checkpoint)
  | ({ readonly kind: 'verdict' } & StateVerdict)
  | ({ readonly kind: 'capabilities' } & Capabilities)
  | { readonly kind: 'trial'; readonly version: number }
  | ({ readonly kind: 'upgrade' } & TriedUpgrade)
)

/** The log refuses an entry that is too long. */
const writer = new CborWriter(Number.POSITIVE_INFINITY)

function begin(kind: MachineEntry['kind'], nowMs: number, ...fields: unknown[]): CborWriter {
  writer.length = 0
  for (const field of [FORMAT, KINDS.indexOf(kind), nowMs, ...fields]) writer.value(field)
  return writer
}

/** Founds the machine if it is the first of its kind. A higher `version` upgrades it without a trial, as 0.7.0 does. */
export const leadEntry = (
  nowMs: number,
  name: string,
  version: number,
  cluster: bigint,
  engine?: string,
): Uint8Array =>
  begin('lead', nowMs, name, version, cluster, ...(engine === undefined ? [] : [engine])).take()

/** @param session - must be unpredictable: a client that knows it can read its replies, and call in its name */
export const openEntry = (nowMs: number, session: number): Uint8Array => begin('open', nowMs, session).take()

export const closeEntry = (session: number): Uint8Array => begin('close', 0, session).take()

export const encodeCheckpoint = (nowMs: number, { hasState, sizeBytes }: Checkpoint): Uint8Array =>
  begin('checkpoint', nowMs, hasState, sizeBytes).take()

export const encodeVerdict = ({ checkpoint, reports }: StateVerdict): Uint8Array =>
  begin('verdict', 0, checkpoint, reports).take()

export const capabilitiesEntry = ({ format, commands }: Capabilities): Uint8Array =>
  begin('capabilities', 0, format, commands).take()

/** Has each member that knows `version` migrate a copy of its state. It changes nothing that members share. */
export const trialEntry = (version: number): Uint8Array => begin('trial', 0, version).take()

export const upgradeEntry = ({ version, commandCount, commands }: TriedUpgrade): Uint8Array =>
  begin('upgrade', 0, version, commandCount, commands).take()

export function callsEntry(nowMs: number, batches: readonly CallBatch[]): Uint8Array {
  const out = begin('calls', nowMs)
  for (const { session, version, firstOpen, calls } of batches) {
    out.value(session)
    out.value(version)
    out.value(firstOpen)
    out.head(ARRAY, 3 * calls.length)
    for (const { number, name, argument } of calls) {
      out.value(number)
      out.value(name)
      out.byteString(argument)
    }
  }
  return out.take()
}

function readBatches(reader: CborReader): CallBatch[] {
  const batches: CallBatch[] = []
  const number = (): number => reader.value() as number
  while (!reader.isAtEnd) {
    const calls: CommandCall[] = []
    batches.push({ session: number(), version: number(), firstOpen: number(), calls })
    for (let left = reader.head(ARRAY); left > 0; left -= 3)
      calls.push({ number: number(), name: reader.name(), argument: reader.byteString() })
  }
  return batches
}

/** Cheaper than {@link readEntry}: CBOR has one byte for a number below 24. */
export const kindOf = (bytes: Uint8Array): MachineEntry['kind'] | undefined =>
  bytes[0] === FORMAT ? KINDS[bytes[1]!] : undefined

/** @returns null if a later version of Putnext wrote the entry. The arguments of calls are views of `bytes` */
export function readEntry(bytes: Uint8Array): MachineEntry | null {
  if (bytes[0] !== FORMAT) return null
  const reader = new CborReader(bytes, 1)
  const kind = KINDS[reader.head(UNSIGNED)]
  if (kind === undefined) return null
  const next = <Field>(): Field => reader.value() as Field
  const nowMs = next<number>()
  switch (kind) {
    case 'lead':
      return {
        kind,
        nowMs,
        name: next(),
        version: next(),
        cluster: next(),
        engine: reader.isAtEnd ? null : next(),
      }
    case 'open':
    case 'close':
      return { kind, nowMs, session: next() }
    case 'calls':
      return { kind, nowMs, batches: readBatches(reader) }
    case 'checkpoint':
      return { kind, nowMs, hasState: next(), sizeBytes: next() }
    case 'verdict':
      return { kind, nowMs, checkpoint: next(), reports: next() }
    case 'capabilities':
      return { kind, nowMs, format: next(), commands: next() }
    case 'trial':
      return { kind, nowMs, version: next() }
    case 'upgrade':
      return { kind, nowMs, version: next(), commandCount: next(), commands: next() }
  }
}
