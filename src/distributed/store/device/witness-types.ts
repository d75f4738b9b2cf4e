// Made from witness.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../rpc/stubs.ts'
import { type XdrCodec, xdr } from '../../rpc/xdr/index.ts'

export const HOLDERS = 64

export interface LogEnd {
  readonly term: number
  readonly subterm: number
}
export const logEndXdr: XdrCodec<LogEnd> = xdr.struct(() => ({
  term: xdr.uhyperNumber,
  subterm: xdr.uhyperNumber,
}))

export interface DeviceState {
  readonly cluster: bigint
  /** of all devices that the cluster has had */
  readonly number: number
  /** one more with each change */
  readonly revision: number
  readonly term: number
  /** who has it in this term; 0 for nobody */
  readonly vote: bigint
  /** of the last entry that a leader told of */
  readonly last: LogEnd
  /** half of the members, within these, have all that was acknowledged since */
  readonly holders: readonly bigint[]
}
export const deviceStateXdr: XdrCodec<DeviceState> = xdr.struct(() => ({
  cluster: xdr.hyper,
  number: xdr.uhyperNumber,
  revision: xdr.uhyperNumber,
  term: xdr.uhyperNumber,
  vote: xdr.hyper,
  last: logEndXdr,
  holders: xdr.array(xdr.hyper, 64),
}))

export const QuestionKind = {
  LOOK: 0,
  VOTE: 1,
  HOLD: 2,
} as const
export type QuestionKind = (typeof QuestionKind)[keyof typeof QuestionKind]
export const questionKindXdr: XdrCodec<QuestionKind> = xdr.enum(QuestionKind)

export interface Candidacy {
  readonly term: number
  readonly candidate: bigint
  readonly last: LogEnd
  /** those that it has, its own too */
  readonly votes: readonly bigint[]
  /** whether it would be elected: nothing changes */
  readonly isTrial: boolean
}
export const candidacyXdr: XdrCodec<Candidacy> = xdr.struct(() => ({
  term: xdr.uhyperNumber,
  candidate: xdr.hyper,
  last: logEndXdr,
  votes: xdr.array(xdr.hyper, 64),
  isTrial: xdr.bool,
}))

export interface Holding {
  readonly leader: bigint
  /** the first entry of this subterm, so of the leader's term */
  readonly last: LogEnd
  readonly holders: readonly bigint[]
  /** every voter has this entry, which is younger than the leader's last look at the device */
  readonly isWhole: boolean
}
export const holdingXdr: XdrCodec<Holding> = xdr.struct(() => ({
  leader: xdr.hyper,
  last: logEndXdr,
  holders: xdr.array(xdr.hyper, 64),
  isWhole: xdr.bool,
}))

export type Question =
  | { readonly kind: typeof QuestionKind.LOOK }
  | { readonly kind: typeof QuestionKind.VOTE; readonly vote: Candidacy }
  | { readonly kind: typeof QuestionKind.HOLD; readonly hold: Holding }
export const questionXdr: XdrCodec<Question> = xdr.union('kind', questionKindXdr, () => ({
  [QuestionKind.LOOK]: {},
  [QuestionKind.VOTE]: { vote: candidacyXdr },
  [QuestionKind.HOLD]: { hold: holdingXdr },
}))

export const Verdict = {
  YES: 0,
  /** it knows nothing that counts any more: a leader whom all follow tells it */
  EMPTY: 1,
  OLD_TERM: 2,
  /** for somebody else, in this term */
  HAS_VOTED: 3,
  /** acknowledged entries may be missing there */
  OLD_LOG: 4,
} as const
export type Verdict = (typeof Verdict)[keyof typeof Verdict]
export const verdictXdr: XdrCodec<Verdict> = xdr.enum(Verdict)

export interface Ask {
  readonly cluster: bigint
  /** of the device, as in its state */
  readonly number: number
  /** the latest revision that the member knows of */
  readonly seen: number
  readonly question: Question
}
export const askXdr: XdrCodec<Ask> = xdr.struct(() => ({
  cluster: xdr.hyper,
  number: xdr.uhyperNumber,
  seen: xdr.uhyperNumber,
  question: questionXdr,
}))

export interface Answer {
  readonly verdict: Verdict
  readonly revision: number
  readonly term: number
}
export const answerXdr: XdrCodec<Answer> = xdr.struct(() => ({
  verdict: verdictXdr,
  revision: xdr.uhyperNumber,
  term: xdr.uhyperNumber,
}))

export const WITNESS = 544239108
export const WITNESS_V1 = 1

/** The procedures of version 1 of WITNESS. */
export const witnessV1Procedures = rpcProcedures(544239108, 1, {
  ask: [1, 'ASK', askXdr, answerXdr, 'idempotent'],
})

/** Calls version 1 of WITNESS: each method is a procedure on the other side. */
export interface WitnessV1Client {
  ask(argument: Ask, options?: RpcCallOptions): Promise<Answer>
}
export const WitnessV1Client = rpcClientClass<WitnessV1Client>('WitnessV1Client', witnessV1Procedures)

/** The methods that a server of version 1 of WITNESS implements. */
export interface WitnessV1Service {
  ask(argument: Ask, context: RpcContext): Awaitable<Answer>
}
/** The dispatch table of version 1 of WITNESS, to be registered with a server. */
export function witnessV1Service(service: WitnessV1Service): RpcService {
  return rpcService('WITNESS', 544239108, 1, witnessV1Procedures, service)
}
