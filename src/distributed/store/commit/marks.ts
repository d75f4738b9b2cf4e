/** Marks of transactions over several stores. A transaction's number names them at every store. */
import type { Mark } from '../../../stack/base/mark.ts'
import type { SiteBody, SiteState, StorePlace } from '../protocol/store-types.ts'
import { shortTxn, txnName } from '../state/state.ts'
import { decisionIn, type Outgoing } from './site-machine.ts'
import { has, type SiteSet } from './sites.ts'

/** @param step - the name of this mark within the transaction @param after - those of its causes */
export function txnMark(id: Uint8Array, text: string, step: string, after: readonly string[] = []): Mark {
  const markName = (one: string): string => `${txnName(id)} ${one}`
  const key = shortTxn(id)
  return {
    kind: 'transaction',
    text: `${text} (${key})`,
    key,
    name: markName(step),
    because: after.map(markName),
  }
}

export const formatAddresses = (stores: readonly StorePlace[]): string =>
  stores.map(({ address }) => address).join(' and ')

// ---- stores that decide among themselves

type SiteInfo = Pick<SiteState, 'id' | 'sites' | 'self'>

/** The messages of E3PC and of textbook three-phase commit: the step of sending one, and its noun. */
const MESSAGES: Readonly<Record<string, readonly [sends: string, noun: string]>> = {
  'vote?': ['locks its part, and asks for votes', 'the request for its vote'],
  'conflicts?': ['locks its part, and asks for conflicts', 'the question about conflicts'],
  yes: ['votes yes, and locks its part', 'a yes'],
  no: ['votes no', 'a no'],
  prepare: ['asks the others to prepare', 'the request to prepare'],
  ready: ['is prepared', 'the report "prepared"'],
  elect: ['takes over as coordinator, and asks how far the others are', 'the question how far it is'],
  'how far?': ['takes over as coordinator, and asks how far the others are', 'the question how far it is'],
  state: ['reports its state', 'the state'],
  late: ['refuses: a later round has begun', 'the refusal of a later round'],
  'what happened?': ['has started again, and asks for the decision', 'the question about the decision'],
}

function messageLabels(body: SiteBody): readonly [sends: string, noun: string] {
  const { kind, phase, round } = body
  const isCommitted = decisionIn(body)
  if (isCommitted !== null)
    return isCommitted ? ['commits', 'the decision to commit'] : ['aborts', 'the decision to abort']
  const [sends, noun] = Object.hasOwn(MESSAGES, kind) ? MESSAGES[kind]! : MESSAGES['state']!
  const state = kind.startsWith('at ') ? kind.slice(3) : phase
  const more = `${state && ` "${state}"`}${round > 0 ? ` in round ${round}` : ''}`
  return [sends + more, noun + more]
}

const sentStep = (site: number, body: SiteBody): string => `${site} says ${decisionIn(body) ?? body.kind}`

/** The event that made a site take a step: its name within the transaction. */
export const receivedStep = (self: number, from: number, { kind }: SiteBody): string =>
  `${self} has ${kind} ${from}`
export const timeoutStep = (self: number): string => `${self} waits`

export const receivedMark = ({ id, sites, self }: SiteInfo, from: number, body: SiteBody): Mark =>
  txnMark(id, `gets ${messageLabels(body)[1]} from ${sites[from]!.address}`, receivedStep(self, from, body), [
    sentStep(from, body),
  ])

/** @param reached - the sites that answer; 0 if the protocol does not ask */
export function timeoutMark({ id, sites, self }: SiteInfo, idleMs: number, reached: SiteSet): Mark {
  const missing = reached === 0 ? [] : sites.filter((_, at) => !has(reached, at))
  const assumes = missing.length === 0 ? '' : `, and takes ${formatAddresses(missing)} for dead`
  const mark = txnMark(id, `has no decision, and no message for ${idleMs} ms${assumes}`, timeoutStep(self))
  const unresponsive = missing[0] ?? (self === 0 ? undefined : sites[0])
  return unresponsive === undefined ? mark : { ...mark, misses: unresponsive.address }
}

/** One mark for each kind of message of a step. @param decision - null while the site has none */
export function stepMarks(
  { id, self }: SiteInfo,
  outgoing: readonly Outgoing[],
  decision: SiteBody | null,
  cause: string | null,
): Mark[] {
  const all = [...outgoing.map(({ body }) => body), ...(decision === null ? [] : [decision])]
  return [...new Map(all.map(body => [sentStep(self, body), body]))].map(([step, body]) =>
    txnMark(id, messageLabels(body)[0], step, cause === null ? [] : [cause]),
  )
}
