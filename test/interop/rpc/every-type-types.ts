// Made from every-type.x by putnext rpcgen. Edits are lost when it runs again.
import type { Awaitable, RpcCallOptions, RpcContext, RpcService } from '../../../src/distributed/rpc/stubs.ts'
import { rpcClientClass, rpcProcedures, rpcService } from '../../../src/distributed/rpc/stubs.ts'
import { type XdrCodec, type XdrOpaque, xdr } from '../../../src/distributed/rpc/xdr/index.ts'

/**
 * Every type that both languages have, in every place; programs on both sides of it, see every-type.test.ts.
 */
export const MAX_NAME = 255

export const Color = {
  RED: 2,
  GREEN: 3,
  BLUE: 5,
} as const
export type Color = (typeof Color)[keyof typeof Color]
export const colorXdr: XdrCodec<Color> = xdr.enum(Color)

export type Handle = Uint8Array
export const handleXdr: XdrCodec<Handle> = xdr.opaqueFixed(32)

export type Name = string
export const nameXdr: XdrCodec<Name> = xdr.string(255)

export type Blob = Uint8Array
export const blobXdr: XdrCodec<Blob> = xdr.opaque()

export type Row = readonly number[]
export const rowXdr: XdrCodec<Row> = xdr.arrayFixed(xdr.int, 4)

export interface Matrix {
  readonly rows: readonly Row[]
}
export const matrixXdr: XdrCodec<Matrix> = xdr.struct(() => ({ rows: xdr.arrayFixed(rowXdr, 2) }))

/** An entry of a linked list, which is an array here. */
export interface Entry {
  readonly item: Name
}
export const entryXdr: XdrCodec<Entry> = xdr.struct(() => ({ item: nameXdr }))

export interface Tree {
  readonly value: number
  readonly left: Tree | null
  readonly right: Tree | null
}
export const treeXdr: XdrCodec<Tree> = xdr.struct(() => ({
  value: xdr.int,
  left: xdr.optional(treeXdr),
  right: xdr.optional(treeXdr),
}))

export type Result =
  | { readonly paint: typeof Color.RED; readonly why: string }
  | { readonly paint: typeof Color.GREEN | typeof Color.BLUE }
export const resultXdr: XdrCodec<Result> = xdr.union('paint', colorXdr, () => ({
  [Color.RED]: { why: xdr.string() },
  [Color.GREEN]: {},
  [Color.BLUE]: {},
}))

export type Lookup =
  | { readonly status: 0; readonly found: Handle }
  | { readonly status: 1; readonly moved: bigint }
  | { readonly status: number; readonly found?: never; readonly moved?: never }
export const lookupXdr: XdrCodec<Lookup> = xdr.union('status', xdr.int, () => ({
  0: { found: handleXdr },
  1: { moved: xdr.hyper },
  default: {},
}))

export interface Everything {
  readonly a: number
  readonly b: number
  readonly c: bigint
  readonly size: number
  readonly f: number
  readonly d: number
  readonly flag: boolean
  readonly paint: Color
  readonly title: Name
  readonly where: Handle
  readonly cookie: Uint8Array
  readonly data: XdrOpaque
  readonly triple: readonly number[]
  readonly tags: readonly Name[]
  readonly root: Tree | null
  readonly entries: readonly Entry[]
  readonly outcome: Result
}
export const everythingXdr: XdrCodec<Everything> = xdr.struct(() => ({
  a: xdr.int,
  b: xdr.uint,
  c: xdr.hyper,
  size: xdr.uhyperNumber,
  f: xdr.float,
  d: xdr.double,
  flag: xdr.bool,
  paint: colorXdr,
  title: nameXdr,
  where: handleXdr,
  cookie: xdr.opaque(64),
  data: xdr.opaqueView(),
  triple: xdr.arrayFixed(xdr.int, 3),
  tags: xdr.array(nameXdr),
  root: xdr.optional(treeXdr),
  entries: xdr.list(entryXdr),
  outcome: resultXdr,
}))

export type Maybe = { readonly known: true; readonly value: number } | { readonly known: false }
export const maybeXdr: XdrCodec<Maybe> = xdr.union('known', xdr.bool, () => ({
  true: { value: xdr.double },
  false: {},
}))

export type Measure =
  | { readonly size: 0 }
  | { readonly size: 4000000000; readonly unit: string }
  | { readonly size: number; readonly grid: Matrix; readonly unit?: never }
export const measureXdr: XdrCodec<Measure> = xdr.union('size', xdr.uint, () => ({
  0: {},
  4000000000: { unit: xdr.string() },
  default: { grid: matrixXdr },
}))

export interface More {
  readonly answer: Maybe
  readonly length: Measure
  readonly later: bigint | null
  readonly grids: readonly Matrix[]
  readonly words: readonly number[]
  readonly halves: readonly number[]
  readonly flags: readonly boolean[]
  readonly paints: readonly Color[]
  readonly places: readonly Handle[]
  readonly total: bigint
}
export const moreXdr: XdrCodec<More> = xdr.struct(() => ({
  answer: maybeXdr,
  length: measureXdr,
  later: xdr.optional(xdr.hyper),
  grids: xdr.array(matrixXdr, 4),
  words: xdr.arrayFixed(xdr.uint, 2),
  halves: xdr.array(xdr.float),
  flags: xdr.array(xdr.bool, 8),
  paints: xdr.arrayFixed(colorXdr, 2),
  places: xdr.array(handleXdr),
  total: xdr.uhyper,
}))

export const EVERY_TYPE = 536874622
export const EVERY_TYPE_V1 = 1
export const EVERY_TYPE_V3 = 3

/** The procedures of version 1 of EVERY_TYPE. */
export const everyTypeV1Procedures = rpcProcedures(536874622, 1, {
  null: [0, 'ET_NULL', xdr.void, xdr.void, 'idempotent'],
  echo: [1, 'ET_ECHO', everythingXdr, everythingXdr, 'idempotent'],
  add: [2, 'ET_ADD', xdr.arguments(['argument1', xdr.hyper], ['argument2', xdr.int]), xdr.hyper],
  invert: [3, 'ET_INVERT', xdr.uint, xdr.uint],
  double: [4, 'ET_DOUBLE', xdr.uhyper, xdr.uhyper],
  half: [5, 'ET_HALF', xdr.float, xdr.float],
  square: [6, 'ET_SQUARE', xdr.double, xdr.double],
  not: [7, 'ET_NOT', xdr.bool, xdr.bool],
  color: [8, 'ET_COLOR', colorXdr, colorXdr],
  name: [9, 'ET_NAME', nameXdr, nameXdr],
  negate: [10, 'ET_NEGATE', matrixXdr, matrixXdr],
  lookup: [11, 'ET_LOOKUP', xdr.int, lookupXdr],
  mirror: [12, 'ET_MIRROR', treeXdr, treeXdr],
  blob: [13, 'ET_BLOB', xdr.uint, blobXdr, 'idempotent'],
  sum: [14, 'ET_SUM', blobXdr, xdr.uint],
  more: [15, 'ET_MORE', moreXdr, moreXdr],
  weak: [20, 'ET_WEAK', xdr.void, xdr.void],
  fail: [21, 'ET_FAIL', xdr.void, xdr.void],
})

/** Calls version 1 of EVERY_TYPE: each method is a procedure on the other side. */
export interface EveryTypeV1Client {
  null(options?: RpcCallOptions): Promise<void>
  echo(argument: Everything, options?: RpcCallOptions): Promise<Everything>
  add(argument1: bigint, argument2: number, options?: RpcCallOptions): Promise<bigint>
  invert(argument: number, options?: RpcCallOptions): Promise<number>
  double(argument: bigint, options?: RpcCallOptions): Promise<bigint>
  half(argument: number, options?: RpcCallOptions): Promise<number>
  square(argument: number, options?: RpcCallOptions): Promise<number>
  not(argument: boolean, options?: RpcCallOptions): Promise<boolean>
  color(argument: Color, options?: RpcCallOptions): Promise<Color>
  name(argument: Name, options?: RpcCallOptions): Promise<Name>
  negate(argument: Matrix, options?: RpcCallOptions): Promise<Matrix>
  lookup(argument: number, options?: RpcCallOptions): Promise<Lookup>
  mirror(argument: Tree, options?: RpcCallOptions): Promise<Tree>
  /** As many bytes as asked for, each the number of its place. */
  blob(argument: number, options?: RpcCallOptions): Promise<Blob>
  /** The sum of all bytes. */
  sum(argument: Blob, options?: RpcCallOptions): Promise<number>
  more(argument: More, options?: RpcCallOptions): Promise<More>
  /** Answered with AUTH_TOOWEAK. */
  weak(options?: RpcCallOptions): Promise<void>
  /** Answered with SYSTEM_ERR. */
  fail(options?: RpcCallOptions): Promise<void>
}
export const EveryTypeV1Client = rpcClientClass<EveryTypeV1Client>('EveryTypeV1Client', everyTypeV1Procedures)

/** The methods that a server of version 1 of EVERY_TYPE implements. */
export interface EveryTypeV1Service {
  echo(argument: Everything, context: RpcContext): Awaitable<Everything>
  add(argument1: bigint, argument2: number, context: RpcContext): Awaitable<bigint>
  invert(argument: number, context: RpcContext): Awaitable<number>
  double(argument: bigint, context: RpcContext): Awaitable<bigint>
  half(argument: number, context: RpcContext): Awaitable<number>
  square(argument: number, context: RpcContext): Awaitable<number>
  not(argument: boolean, context: RpcContext): Awaitable<boolean>
  color(argument: Color, context: RpcContext): Awaitable<Color>
  name(argument: Name, context: RpcContext): Awaitable<Name>
  negate(argument: Matrix, context: RpcContext): Awaitable<Matrix>
  lookup(argument: number, context: RpcContext): Awaitable<Lookup>
  mirror(argument: Tree, context: RpcContext): Awaitable<Tree>
  /** As many bytes as asked for, each the number of its place. */
  blob(argument: number, context: RpcContext): Awaitable<Blob>
  /** The sum of all bytes. */
  sum(argument: Blob, context: RpcContext): Awaitable<number>
  more(argument: More, context: RpcContext): Awaitable<More>
  /** Answered with AUTH_TOOWEAK. */
  weak(context: RpcContext): Awaitable<void>
  /** Answered with SYSTEM_ERR. */
  fail(context: RpcContext): Awaitable<void>
}
/** The dispatch table of version 1 of EVERY_TYPE, to be registered with a server. */
export function everyTypeV1Service(service: EveryTypeV1Service): RpcService {
  return rpcService('EVERY_TYPE', 536874622, 1, everyTypeV1Procedures, service)
}

/** The procedures of version 3 of EVERY_TYPE. */
export const everyTypeV3Procedures = rpcProcedures(536874622, 3, {
  etThree: [1, 'ET_THREE', xdr.void, xdr.int],
})

/** Calls version 3 of EVERY_TYPE: each method is a procedure on the other side. */
export interface EveryTypeV3Client {
  etThree(options?: RpcCallOptions): Promise<number>
}
export const EveryTypeV3Client = rpcClientClass<EveryTypeV3Client>('EveryTypeV3Client', everyTypeV3Procedures)

/** The methods that a server of version 3 of EVERY_TYPE implements. */
export interface EveryTypeV3Service {
  etThree(context: RpcContext): Awaitable<number>
}
/** The dispatch table of version 3 of EVERY_TYPE, to be registered with a server. */
export function everyTypeV3Service(service: EveryTypeV3Service): RpcService {
  return rpcService('EVERY_TYPE', 536874622, 3, everyTypeV3Procedures, service)
}
